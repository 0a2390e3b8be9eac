package inspect

import "time"

// Clock formats t in UTC for a reader who knows the date of ref. It adds the date if t is on another day, and returns "-" if
// t is zero.
func Clock(t, ref time.Time) string {
	t, ref = t.UTC(), ref.UTC()
	switch {
	case t.IsZero():
		return "-"
	case t.Year() != ref.Year():
		return t.Format("2 Jan 2006 15:04:05")
	case t.YearDay() != ref.YearDay():
		return t.Format("2 Jan 15:04:05")
	}
	return t.Format(time.TimeOnly)
}

// stamp formats t in UTC with its date, to the minute.
func stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04")
}
