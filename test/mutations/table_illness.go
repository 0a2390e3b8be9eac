package main

const illnessFile = "fencing/degraded.go"

// ofIllness are the rules for nodes that are cordoned and drained.
var ofIllness = []mutation{
	{"S5", "a sign of illness has to last", []edit{{illnessFile, "now.Sub(s.Since) >= s.For", "!now.IsZero()"}}},
	{"S5", "no drain in mode Observe", []edit{{illnessFile, "if i.Mode == Observe {", "if false {"}}},
	{"S5", "no drain during a pause", []edit{{illnessFile, "return p.Node.Paused", "return \"\""}}},
	{"S5", "no drain unless the group allows it", []edit{{illnessFile, "case !i.Drain:", "case false:"}}},
	{"S5", "no drain of a silent node", []edit{{illnessFile, "case !p.Up(c.Now):", "case false:"}}},
	{"S6", "no drain in a storm", []edit{{illnessFile, "case c.Storm:", "case false:"}}},
	{"S6", "no drain when many are ill", []edit{{illnessFile, "case c.unfit > c.Budget.Limit(c.nodes):", "case false:"}}},
	{"S6", "no drain of a group's last node", []edit{{illnessFile, "case !c.hasRoom[i.Group]:", "case false:"}}},
	{"S6", "how many nodes are cordoned", []edit{{illnessFile, "others >= i.MaxNodes", "others > i.MaxNodes"}}},
	{"S6", "a cordon that is on its way counts", []edit{{illnessFile, " || p.CordonSent", ""}}},
	{"S6", "a cordon of the same round counts", []edit{{"controller/illness/act.go", "census.Cordons(n.Name)", ""}}},
	{"S8", "no drain of a claimed node", []edit{{illnessFile, "if o.foreign(c) &&", "if false && o.foreign(c) &&"}}},
	{"S10", "another's cordon is not made ours", []edit{{illnessFile, "case p.Cordon == OthersCordon:", "case false:"}}},
	{"S10", "a cordon that was lifted is not set again", []edit{{illnessFile, "case p.Cordon == OverruledCordon:", "case false:"}}},
	{"S10", "a cordon stays until the node has been well", []edit{{illnessFile, " && c.Now.Sub(p.UnwellAt) >= i.WellFor", ""}}},
	{"S10", "only our own cordon is lifted", []edit{{"controller/kube/cordon.go", "; cordon == fencing.OurCordon {", "; cordon.Marked() && n.Spec.Unschedulable {"}}},
}
