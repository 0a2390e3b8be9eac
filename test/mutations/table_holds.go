package main

const surveyHoldsFile = "controller/tasks/survey/holds.go"

// ofHolds covers the holds that are known before a node fails.
var ofHolds = []mutation{
	{"S14", "a distrusted node is shown as held", []edit{{"fencing/wouldhold.go", "case state == Distrusted:", "case false:"}}},
	{"S14", "a hold is not current until it is stored", []edit{{"controller/tasks/survey/unchecked.go", " || k.holdUnstored", ""}}},
	{"S14", "a machine is checked again when its trust is restored", []edit{{surveyHoldsFile, "if k.hold.Reason == fencing.ReasonContradiction &&", "if false &&"}}},
	{"S14", "a hold hides no failed check", []edit{{surveyHoldsFile, `if hold.Reason != "" && result.Status == metav1.ConditionTrue {`, `if hold.Reason != "" {`}}},
}
