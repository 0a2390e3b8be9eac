package cases

// How many cases are read whole for the owners of one namespace: those that last, those that are over, and those whose
// columns do not say whom they hit, because an earlier version has written them or they hit nobody.
const maxOpen, maxClosed, maxUnlabelled = 40, 40, 20

// Hitting chooses the cases that the owners of a namespace's workloads want to see, of rows as Rows gives them. More is
// how many others hit it.
func Hitting(rows []Row, namespace string) (chosen []Row, more int) {
	open := 0
	closed := 0
	unlabelled := 0
	for _, r := range rows {
		count := &closed
		limit := maxClosed
		switch {
		case r.Columns["Namespaces"] == "":
			count = &unlabelled
			limit = maxUnlabelled
		case !r.Hits(namespace):
			continue
		case r.Open():
			count = &open
			limit = maxOpen
		}
		switch {
		case *count < limit:
			*count++
			chosen = append(chosen, r)
		case count != &unlabelled:
			more++
		}
	}
	return chosen, more
}
