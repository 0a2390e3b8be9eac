package fencing

import "fmt"

func enumMarshal(names []string, v uint8, kind string) ([]byte, error) {
	if int(v) < len(names) {
		return []byte(names[v]), nil
	}
	return nil, fmt.Errorf("%d is not a valid %s", v, kind)
}

func enumParse(names []string, text, kind string) (uint8, error) {
	for i, n := range names {
		if n == text {
			return uint8(i), nil
		}
	}
	return 0, fmt.Errorf("%q is not a valid %s; valid values are %q", text, kind, names)
}

// MarshalText returns the severity's name.
func (s Severity) MarshalText() ([]byte, error) {
	return enumMarshal(severityNames[:], uint8(s), "severity")
}

// UnmarshalText accepts exactly the names that String returns.
func (s *Severity) UnmarshalText(text []byte) error {
	v, err := enumParse(severityNames[:], string(text), "severity")
	*s = Severity(v)
	return err
}

// MarshalText returns the state's name.
func (s CaseState) MarshalText() ([]byte, error) {
	return enumMarshal(stateNames[:], uint8(s), "case state")
}

// UnmarshalText accepts exactly the names that String returns.
func (s *CaseState) UnmarshalText(text []byte) error {
	v, err := enumParse(stateNames[:], string(text), "case state")
	*s = CaseState(v)
	return err
}

// MarshalText returns the mode's name.
func (m Mode) MarshalText() ([]byte, error) { return enumMarshal(modeNames[:], uint8(m), "mode") }

// UnmarshalText accepts exactly the names that String returns.
func (m *Mode) UnmarshalText(text []byte) error {
	v, err := enumParse(modeNames[:], string(text), "mode")
	*m = Mode(v)
	return err
}

// MarshalText returns the policy's name.
func (r Recover) MarshalText() ([]byte, error) {
	return enumMarshal(recoverNames[:], uint8(r), "recovery policy")
}

// UnmarshalText accepts exactly the names that String returns.
func (r *Recover) UnmarshalText(text []byte) error {
	v, err := enumParse(recoverNames[:], string(text), "recovery policy")
	*r = Recover(v)
	return err
}

// MarshalText returns the value's name.
func (a AfterPowerOff) MarshalText() ([]byte, error) {
	return enumMarshal(afterPowerOffNames[:], uint8(a), "plan after a power-off")
}

// UnmarshalText accepts exactly the names that String returns.
func (a *AfterPowerOff) UnmarshalText(text []byte) error {
	v, err := enumParse(afterPowerOffNames[:], string(text), "plan after a power-off")
	*a = AfterPowerOff(v)
	return err
}

// MarshalText returns the effect's name.
func (e TaintEffect) MarshalText() ([]byte, error) {
	return enumMarshal(effectNames[:], uint8(e), "taint effect")
}

// UnmarshalText accepts exactly the names that String returns.
func (e *TaintEffect) UnmarshalText(text []byte) error {
	v, err := enumParse(effectNames[:], string(text), "taint effect")
	*e = TaintEffect(v)
	return err
}

// MarshalText returns the same as String.
func (r ReadyStatus) MarshalText() ([]byte, error) {
	return enumMarshal(readyNames[:], uint8(r), "status of the Ready condition")
}

// UnmarshalText accepts exactly the names that String returns.
func (r *ReadyStatus) UnmarshalText(text []byte) error {
	v, err := enumParse(readyNames[:], string(text), "status of the Ready condition")
	*r = ReadyStatus(v)
	return err
}

// MarshalText returns the kind's name.
func (k RequestKind) MarshalText() ([]byte, error) {
	return enumMarshal(requestNames[:], uint8(k), "request")
}

// UnmarshalText accepts exactly the names that String returns.
func (k *RequestKind) UnmarshalText(text []byte) error {
	v, err := enumParse(requestNames[:], string(text), "request")
	*k = RequestKind(v)
	return err
}

// MarshalText returns the same as String.
func (r RestorePolicy) MarshalText() ([]byte, error) {
	return enumMarshal(restoreNames[:], uint8(r), "restore policy")
}

// UnmarshalText accepts exactly the names that String returns.
func (r *RestorePolicy) UnmarshalText(text []byte) error {
	v, err := enumParse(restoreNames[:], string(text), "restore policy")
	*r = RestorePolicy(v)
	return err
}

// MarshalText returns the same as String.
func (k FailureKind) MarshalText() ([]byte, error) {
	return enumMarshal(failureNames[:], uint8(k), "failure kind")
}

// UnmarshalText accepts exactly the names that String returns.
func (k *FailureKind) UnmarshalText(text []byte) error {
	v, err := enumParse(failureNames[:], string(text), "failure kind")
	*k = FailureKind(v)
	return err
}

// MarshalText returns the state's name, or an error for an invalid value.
func (p PowerState) MarshalText() ([]byte, error) {
	return enumMarshal(powerNames[:], uint8(p), "power state")
}

// UnmarshalText accepts exactly the names that String returns. On an error it sets p to Unknown.
func (p *PowerState) UnmarshalText(text []byte) error {
	v, err := enumParse(powerNames[:], string(text), "power state")
	*p = PowerState(v)
	return err
}

// MarshalText returns the result's name.
func (m IdentityMatch) MarshalText() ([]byte, error) {
	return enumMarshal(matchNames[:], uint8(m), "identity match")
}

// UnmarshalText accepts exactly the names that String returns.
func (m *IdentityMatch) UnmarshalText(text []byte) error {
	v, err := enumParse(matchNames[:], string(text), "identity match")
	*m = IdentityMatch(v)
	return err
}

// MarshalText returns the mode's name.
func (c Combine) MarshalText() ([]byte, error) {
	return enumMarshal(combineNames[:], uint8(c), "combination")
}

// UnmarshalText accepts exactly the names that String returns.
func (c *Combine) UnmarshalText(text []byte) error {
	v, err := enumParse(combineNames[:], string(text), "combination")
	*c = Combine(v)
	return err
}

// MarshalText returns the verdict's name.
func (k VerdictKind) MarshalText() ([]byte, error) {
	return enumMarshal(verdictNames[:], uint8(k), "verdict")
}

// UnmarshalText accepts exactly the names that String returns.
func (k *VerdictKind) UnmarshalText(text []byte) error {
	v, err := enumParse(verdictNames[:], string(text), "verdict")
	*k = VerdictKind(v)
	return err
}

// MarshalText returns the kind's name.
func (k ProofKind) MarshalText() ([]byte, error) {
	return enumMarshal(proofNames[:], uint8(k), "kind of proof")
}

// UnmarshalText accepts exactly the names that String returns.
func (k *ProofKind) UnmarshalText(text []byte) error {
	v, err := enumParse(proofNames[:], string(text), "kind of proof")
	*k = ProofKind(v)
	return err
}
