package inventory

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/nodefence/nodefence/providers/textfile"
)

// This file decides whether text that could not be decoded matters. The usual source is Excel's plain CSV, with accents in
// its notes and no-break spaces around pasted values.

var errEncoding = errors.New(`is not UTF-8 text; save the file as UTF-8, which Excel calls "CSV UTF-8"`)

// hasInvalidUTF8 reports whether a value had bytes that are not UTF-8.
func hasInvalidUTF8(value string) bool { return textfile.Check(value) != nil }

// trimLost returns the value as it would be if the lost characters at its ends were spaces.
func trimLost(value string) string { return strings.Trim(value, textfile.Lost+" ") }

// hidesAddress reports whether lost characters are all that separates an address from the rest of a cell.
func hidesAddress(cell string) bool {
	return hasInvalidUTF8(cell) && slices.ContainsFunc(strings.Split(cell, textfile.Lost), func(part string) bool { return isLiteral(part) || isQualifiedName(part) })
}

// affectedByEncoding reports whether the file's encoding has changed the entry's machine, or may be the reason to skip the entry.
func (e entry) affectedByEncoding(m Machine, skipped bool, best subject) bool {
	if skipped {
		return e.skipReason == "" && slices.ContainsFunc(e.fields, func(f field) bool {
			return f.role == roleAddress && (f.certain || f.subject == best) && hasInvalidUTF8(f.value) && !isPlaceholder(f.value)
		})
	}
	return hasInvalidUTF8(m.Node+m.Address+m.Account+m.User+m.UUID+m.Serial) || slices.ContainsFunc(e.fields, field.hidesSetting)
}

// hidesSetting reports whether the field would be a port, a protocol or a system without its lost characters. Columns with such
// titles can also hold free text.
func (f field) hidesSetting() bool {
	if !hasInvalidUTF8(f.value) {
		return false
	}
	switch value := trimLost(f.value); f.role {
	case rolePort:
		_, err := strconv.Atoi(value)
		return err == nil
	case roleProtocol:
		return driverOf(field{f.column, value}, &column{}) != ""
	case roleSystem:
		return systemPath.MatchString(value)
	default:
		return false
	}
}
