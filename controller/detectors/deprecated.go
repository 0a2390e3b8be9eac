package detectors

// Book is the former name of Tracker.
//
// Deprecated: use Tracker.
type Book = Tracker
