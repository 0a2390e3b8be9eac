package requests

// Book is the former name of Cache.
//
// Deprecated: use Cache.
type Book = Cache
