package inspect

// Deed is the former name of Action.
//
// Deprecated: use Action.
type Deed = Action

// Coming is the former name of NextStep.
//
// Deprecated: use NextStep.
type Coming = NextStep

// Past is the former name of ClosedCase.
//
// Deprecated: use ClosedCase.
type Past = ClosedCase
