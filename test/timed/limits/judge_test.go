package limits

import (
	"net/http"
	"testing"
	"time"

	"sluice/test/internal/drill"
)

func TestJudgeFindsOneTooMany(t *testing.T) {
	const window = 10 * time.Second
	var list []drill.Answer
	add := func(at, took time.Duration) {
		list = append(list, drill.Answer{From: at, To: at + took, Status: http.StatusOK})
	}
	for i := range 5 {
		add(time.Duration(i)*time.Second, time.Millisecond)
	}
	if j := drill.Judge(list, 0, window); j.Peak != 5 || j.Admitted != 5 {
		t.Errorf("%+v, want a peak of 5", j)
	}
	add(10*time.Second, time.Millisecond) // the first was sent more than a window before this answer
	if j := drill.Judge(list, 0, window); j.Peak != 5 {
		t.Errorf("%+v, want a peak of 5", j)
	}
	add(10*time.Second+500*time.Millisecond, time.Millisecond)
	if j := drill.Judge(list, 0, window); j.Peak != 6 {
		t.Errorf("%+v, want a peak of 6", j)
	}
	list[0].To = 600 * time.Millisecond // its decision may have been in the window or not
	if j := drill.Judge(list, 0, window); j.Peak != 6 {
		t.Errorf("%+v, want a peak of 6", j)
	}
	list[6].To += time.Hour // the time of its decision is unknown
	if j := drill.Judge(list, 0, window); j.Peak != 5 {
		t.Errorf("%+v, want a peak of 5", j)
	}
}
