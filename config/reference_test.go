package config

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/golden"
)

const (
	referencePage  = "../docs/configuration.md"
	referenceBegin = "<!-- generated from config/types.go; regenerate with: go test ./config -run Reference -update -->\n"
	referenceEnd   = "<!-- end of what is made -->\n"
)

// TestReferenceIsCurrent compares the tables of docs/configuration.md with the types, their comments, and the actual
// defaults and limits.
func TestReferenceIsCurrent(t *testing.T) {
	r := newReference(t)
	r.section("", reflect.TypeFor[Configuration]())
	want := "\n" + r.text.String()
	golden.Section(t, referencePage, referenceBegin, referenceEnd, want)
}

// reference writes the tables.
type reference struct {
	t    *testing.T
	text strings.Builder
	// comments holds the doc comments of types (Group) and fields (Group.Name).
	comments map[string]string
	// sections holds the path under which each type is described. Later uses link to it.
	sections map[reflect.Type]string
}

func newReference(t *testing.T) *reference {
	t.Helper()
	var decls []ast.Decl
	for _, name := range []string{"types.go", "channel.go", "heartbeat.go", "illness.go", "impact.go", "kubernetes.go"} {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		decls = append(decls, file.Decls...)
	}
	r := &reference{t: t, comments: map[string]string{}, sections: map[reflect.Type]string{}}
	for _, decl := range decls {
		d, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range d.Specs {
			s, ok := spec.(*ast.TypeSpec)
			if !ok {
				continue
			}
			r.comments[s.Name.Name] = oneLine(d.Doc)
			if fields, ok := s.Type.(*ast.StructType); ok {
				for _, f := range fields.Fields.List {
					for _, name := range f.Names {
						r.comments[s.Name.Name+"."+name.Name] = oneLine(f.Doc)
					}
				}
			}
		}
	}
	return r
}

func oneLine(c *ast.CommentGroup) string { return strings.Join(strings.Fields(c.Text()), " ") }

// section writes the table of one type, and those of the types in its fields.
func (r *reference) section(path string, t reflect.Type) {
	if path == "" {
		r.text.WriteString("### Top-level fields\n\n")
	} else {
		fmt.Fprintf(&r.text, "### `%s`\n\n%s\n\n", path, description(t.Name(), r.comments[t.Name()], t))
	}
	r.text.WriteString("| Field | Type | Default | Range | Description |\n|---|---|---|---|---|\n")
	for _, f := range reflect.VisibleFields(t) {
		if fieldName(f) != "" {
			r.row(path, t, f)
		}
	}
	r.text.WriteString("\n")
	for _, f := range reflect.VisibleFields(t) {
		if below, inner := descend(path, f); inner != nil && r.sections[inner] == below {
			r.section(below, inner)
		}
	}
}

// descend returns the path and type of a field's own section, or a nil type if the field has none.
func descend(path string, f reflect.StructField) (string, reflect.Type) {
	t, suffix := f.Type, ""
	switch t.Kind() {
	case reflect.Slice:
		t, suffix = t.Elem(), "[]"
	case reflect.Map:
		t, suffix = t.Elem(), ".NODE"
	case reflect.Pointer:
		t = t.Elem()
	default:
	}
	if fieldName(f) == "" || t.Kind() != reflect.Struct || t.PkgPath() != reflect.TypeFor[Configuration]().PkgPath() || t == reflect.TypeFor[Amount]() {
		return "", nil
	}
	return strings.TrimPrefix(path+"."+fieldName(f)+suffix, "."), t
}

var (
	statedDefault = regexp.MustCompile(` ?Default: ([^.]*(?:\.[^ .][^.]*)*)\.`)
	// varyingDefault matches the end of a default that depends on the group or the node.
	varyingDefault = regexp.MustCompile(", otherwise `(\\w+)`$")
	statedNeed     = regexp.MustCompile(` ?Required(: [^.]*)?\.`)
)

func (r *reference) row(path string, t reflect.Type, f reflect.StructField) {
	name := t.Name() + "." + f.Name
	comment := r.comments[name]
	at := strings.TrimPrefix(path+"."+fieldName(f), ".")
	stated := ""
	switch d, n := statedDefault.FindStringSubmatch(comment), statedNeed.FindStringSubmatch(comment); {
	case d != nil:
		stated, comment = d[1], strings.Replace(comment, d[0], "", 1)
	case n != nil:
		stated, comment = "required"+strings.Replace(n[1], ":", ",", 1), strings.Replace(comment, n[0], "", 1)
	}
	value, bounds := r.defaultAndRange(at)
	below, inner := descend(path, f)
	below = cmp.Or(r.sections[inner], below)
	r.sections[inner] = below
	general, varies := stated, false
	if m := varyingDefault.FindStringSubmatch(stated); m != nil {
		general, varies = m[1], true
	}
	switch {
	case comment == "":
		r.t.Errorf("%s has no comment", name)
	case value != "" && general != value:
		r.t.Errorf("the comment of %s states the default %q, but the actual default is %q", name, stated, value)
	case stated == "" && below == "":
		r.t.Errorf("the comment of %s states neither its default nor that it is required", name)
	}
	kind := kindOf(f.Type)
	if below != "" {
		kind = fmt.Sprintf("[%s](#%s)", kind, strings.ToLower(strings.NewReplacer(".", "", "[]", "").Replace(below)))
	}
	if value != "" && !varies {
		stated = "`" + value + "`"
	}
	fmt.Fprintf(&r.text, "| `%s` | %s | %s | %s | %s |\n", fieldName(f), kind, cmp.Or(stated, "per field"), bounds, description(f.Name, comment, t))
}

// defaultAndRange returns the default and range of a policy field, or empty strings for any other field.
func (r *reference) defaultAndRange(at string) (value, bounds string) {
	g, b := defaults()
	keys := policyKeys(&g, &b, &fencing.Policy{})
	i := slices.IndexFunc(keys, func(k policyKey) bool { return at == "groups[]."+k.path || k.inBudget() && at == k.path })
	if i < 0 {
		return "", ""
	}
	field, v := keys[i].field, valueAt(r.t, keys[i], &g, &b)
	if field == "IgnoreClaims" {
		return "none", bound(field)
	}
	if field == "StorageFence" {
		return "none", ""
	}
	if d, ok := v.Interface().(metav1.Duration); ok {
		return short(d.Duration), bound(field)
	}
	return fmt.Sprint(v.Interface()), bound(field)
}

var between = regexp.MustCompile(`must be (0s for never, or |0s \([a-z ]+\) or )?between (\S+) and (\S+)$`)

// bound returns the allowed range of a field, which it finds by probing fencing.Policy.Validate.
func bound(field string) string {
	p := fencing.DefaultPolicy()
	v := reflect.ValueOf(&p).Elem()
	for part := range strings.SplitSeq(field, ".") {
		v = v.FieldByName(part)
	}
	problem := func(n int64) string {
		v.SetInt(n)
		i := slices.IndexFunc(p.Validate(), func(e fencing.FieldError) bool { return e.Field == field })
		if i < 0 {
			return ""
		}
		return p.Validate()[i].Problem
	}
	least := func(from, to int64, good func(string) bool) int64 {
		for n := from; n <= to; n++ {
			if good(problem(n)) {
				return n
			}
		}
		return -1
	}
	percent := func(on bool) { p.Budget.MaxUnhealthyPercent, p.Budget.PerDomain.MaxUnhealthyPercent = on, on }
	isGood := func(s string) bool { return s == "" }
	isBad := func(s string) bool { return s != "" }
	switch {
	case v.Kind() == reflect.Bool:
		return ""
	case field == "IgnoreClaims":
		return "[claimant names](detectors.md#nodes-claimed-by-other-controllers)"
	case v.Type() == reflect.TypeFor[fencing.Mode]():
		return strings.Join(modeNames, ", ")
	case v.Type() == reflect.TypeFor[fencing.Combine]():
		return "Levels, Any, All"
	case v.Type() == reflect.TypeFor[fencing.Recover]():
		return "LeaveOff, PowerOn"
	case v.Type() == reflect.TypeFor[fencing.TaintEffect]():
		return "NoExecute, NoSchedule"
	case v.Type() == reflect.TypeFor[time.Duration]():
		m := between.FindStringSubmatch(problem(-1))
		never := ""
		if m[1] != "" {
			never = "0s, or "
		}
		return never + tidy(m[2]) + " to " + tidy(m[3])
	case v.Kind() == reflect.String:
		return ""
	case strings.HasSuffix(field, "MaxUnhealthy"):
		percent(false)
		low := least(0, 1000, isGood)
		percent(true)
		return fmt.Sprintf("at least %d, or %d%% to %d%%", low, least(0, 1000, isGood), least(low, 1000, isBad)-1)
	}
	low := least(0, 1000, isGood)
	if high := least(low, 1000, isBad); high >= 0 {
		return fmt.Sprintf("%d to %d", low, high-1)
	}
	return fmt.Sprintf("at least %d", low)
}

func short(d time.Duration) string { return tidy(d.String()) }

// tidy removes trailing zero units from a duration, so that 1h0m0s becomes 1h.
func tidy(s string) string {
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

func kindOf(t reflect.Type) string {
	switch t {
	case durationType:
		return "duration"
	case optionsType:
		return "mapping"
	case reflect.TypeFor[Amount]():
		return "number or percentage"
	case reflect.TypeFor[*metav1.LabelSelector]():
		return "label selector"
	}
	switch t.Kind() {
	case reflect.Slice:
		return "list"
	case reflect.Map, reflect.Struct, reflect.Pointer:
		return "mapping"
	case reflect.Bool:
		return "boolean"
	case reflect.Int:
		return "integer"
	default:
		return "string"
	}
}

// description turns a Go comment into a description for operators. It drops the leading Go name, and uses the YAML names
// of other fields.
func description(name, comment string, t reflect.Type) string {
	s := comment
	for _, verb := range []string{" is ", " are ", " "} {
		if rest, ok := strings.CutPrefix(s, name+verb); ok {
			s = strings.ToUpper(rest[:1]) + rest[1:]
			break
		}
	}
	for _, f := range reflect.VisibleFields(t) {
		if fieldName(f) == "" || f.Name == "Secret" || f.Name == "UUID" || f.Name == "URL" {
			continue // not a YAML field, or also an ordinary noun
		}
		// At the start of a sentence, the capitalised name may be an ordinary word.
		inside := regexp.MustCompile(`([a-z,:] )` + f.Name + `\b`)
		s = inside.ReplaceAllString(s, "$1`"+fieldName(f)+"`")
	}
	return strings.ReplaceAll(s, "|", `\|`)
}

// TestReferenceCatchesDrift checks the defaults and ranges with which TestReferenceIsCurrent compares the comments.
func TestReferenceCatchesDrift(t *testing.T) {
	for at, want := range map[string][2]string{
		"groups[].proof.readings":         {"3", "2 to 20"},
		"groups[].proof.hold":             {"30s", "1s to 1h"},
		"groups[].untaint.maxWait":        {"5m", "1s to 24h"},
		"groups[].proof.interval":         {"5s", "100ms to 1m"},
		"groups[].mode":                   {"Confirm", "Observe, Confirm, Fence"},
		"groups[].identity.allowUnproved": {"false", ""},
		"groups[].powerOff.attempts":      {"3", "at least 1"},
		"budget.maxConcurrent":            {"1", "at least 1"},
		"budget.maxUnhealthy":             {"40%", "at least 1, or 1% to 100%"},
		"budget.cooldown":                 {"5m", "0s to 24h"},
		"budget.perDomain.maxConcurrent":  {"0", "at least 0"},
		"budget.perDomain.maxUnhealthy":   {"50%", "at least 1, or 1% to 100%"},
		"groups[].name":                   {"", ""},
	} {
		value, bounds := newReference(t).defaultAndRange(at)
		if got := [2]string{value, bounds}; got != want {
			t.Errorf("%s: got %q, want %q", at, got, want)
		}
	}
}
