package queue

// Places is the former name of Slots.
//
// Deprecated: use Slots.
type Places = Slots

// NewPlaces is the former name of NewSlots.
//
// Deprecated: use NewSlots.
func NewPlaces(others int, wake func(node string)) *Slots { return NewSlots(others, wake) }
