package fencing_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// caseHold matches a case's hold and its fields, but not the proof window Policy.Hold.
var caseHold = regexp.MustCompile(`(^|\.)[^p.]\w*\.Hold(\.\w+)?$`)

// holdWrites returns the assignments to a hold in a function, and the pointers through which one could be changed.
func holdWrites(f *ast.FuncDecl) (found []ast.Expr) {
	if f.Name.Name == "dropFutureTimes" {
		return nil
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			found = append(found, n.Lhs...)
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				found = append(found, n.X)
			}
		}
		return true
	})
	return slices.DeleteFunc(found, func(e ast.Expr) bool { return !caseHold.MatchString(types.ExprString(e)) })
}

func TestOneFileWritesHolds(t *testing.T) {
	s, inOwnFile := parseSource(t), 0
	for name, file := range s.files {
		for _, f := range functions(file) {
			for _, e := range holdWrites(f) {
				if name == "decide_hold.go" {
					inOwnFile++
				} else {
					t.Errorf("%s writes %s; call a method of decide_hold.go instead", s.positions.Position(e.Pos()), types.ExprString(e))
				}
			}
		}
	}
	if inOwnFile == 0 {
		t.Error("found no write in decide_hold.go, so this test would miss others too")
	}
}

// selectors returns the selector expressions in a function, such as d.c.Hold.
func selectors(f *ast.FuncDecl) (all []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		if e, ok := n.(*ast.SelectorExpr); ok {
			all = append(all, types.ExprString(e))
		}
		return true
	})
	return all
}

// A method that returns a value reads like a question. If it also changes the hold, its name must say so.
func TestQuestionsThatChangeTheHoldSaySo(t *testing.T) {
	var methods []*ast.FuncDecl
	for _, file := range parseSource(t).files {
		for _, f := range functions(file) {
			if f.Recv != nil && types.ExprString(f.Recv.List[0].Type) == "*decider" {
				methods = append(methods, f)
			}
		}
	}
	changes := map[string]bool{"d.keepHold": true}
	for found := true; found; {
		found = false
		for _, f := range methods {
			name := "d." + f.Name.Name
			if !changes[name] && (len(holdWrites(f)) > 0 || slices.ContainsFunc(selectors(f), func(s string) bool { return changes[s] })) {
				changes[name], found = true, true
			}
		}
	}
	if !changes["d.step"] {
		t.Error("found that step does not change the hold, so this test would miss others too")
	}
	for _, f := range methods {
		if name := f.Name.Name; changes["d."+name] && f.Type.Results != nil && !strings.Contains(strings.ToLower(name), "hold") {
			t.Errorf("%s returns a value and may change the hold; say so in its name", name)
		}
	}
}

// holdReaders lists the functions outside decide_hold.go that read the hold or the timeline. Neither is reliable as memory: the rules
// for pages change the hold, and the timeline drops old entries. Store a fact in a field of its own instead of extending this list.
var holdReaders = strings.Fields(`
	AnswerDetectors Held Proving Provisional Command Remedy adaptWording addEntry advance advice alarmDue awaitsPower clearFormerMachine closeDeleted declineAt
	delayHoldWhileReturning dropFutureTimes fenceWorks formerAlarmed holdForOutage holdForPlatform mayBeConfirmed
	holdWhileBusy holdWhileUnproved keepUrgentHold keepsPage learnBootTime noteDrains noteOnce noted pageDue reconnectsUntil
	rereading resumedUntil sentPowerOff shallowClone stepSuspected terminated trackExposure unplannedFailure
	updateAnswers waitWithoutHold watchDeadline watchEvictions watchExposure watchStorage whyPathTrusted withoutRefusedOffer
`)

// holdOrTimeline matches a read of a case's hold or timeline.
var holdOrTimeline = regexp.MustCompile(`\bc(\(\))?\.(Hold|Held|Timeline|noted)$`)

func TestNoNewCodeRemembersThroughTheHoldOrTheTimeline(t *testing.T) {
	var readers []string
	for name, file := range parseSource(t).files {
		for _, f := range functions(file) {
			if name != "decide_hold.go" && slices.ContainsFunc(selectors(f), holdOrTimeline.MatchString) {
				readers = append(readers, f.Name.Name)
			}
		}
	}
	for _, name := range readers {
		if !slices.Contains(holdReaders, name) {
			t.Errorf("%s reads the hold or the timeline; store what it needs in a field of its own", name)
		}
	}
	for _, name := range holdReaders {
		if !slices.Contains(readers, name) {
			t.Errorf("%s no longer reads the hold or the timeline; remove it from holdReaders", name)
		}
	}
}
