package ui

import (
	"embed"
	"html/template"
	"strings"
	"time"

	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/message/cmdline"
)

//go:embed templates/*.html
var files embed.FS

// templates has each page's template, including the frame.
var templates = func() map[string]*template.Template {
	pages := map[string]*template.Template{}
	for _, name := range []string{"fleet", "nodes", "cases", "case", "namespace", "problem", "loading"} {
		pages[name] = template.Must(template.New(name).Funcs(template.FuncMap{
			"counted": countedInTemplate, "is": isOrAre, "label": inspect.NodeCondition.Label, "unnamed": unnamed, "readings": readings, "machine": datetimeAttribute, "clock": clock, "sentence": inspect.Capitalize, "words": strings.Fields, "set": func(t any) bool { return !moment(t).IsZero() },
			"endSentence": cmdline.EndSentence, "namespaceIn": namespaceIn,
		}).ParseFS(files, "templates/frame.html", "templates/parts.html", "templates/workload.html", "templates/card.html", "templates/"+name+".html"))
	}
	return pages
}()

// datetimeAttribute formats a time for a datetime attribute.
func datetimeAttribute(t any) string { return moment(t).UTC().Format(time.RFC3339) }

// clock formats a time for display, with its date unless that is today. It uses UTC, as cases and logs do.
func clock(t any) string { return inspect.Clock(moment(t), time.Now()) }

func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}
