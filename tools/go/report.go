package driftlock

// What a program tells its host's agent about itself: docs/protocol.md, "Agents".

import (
	"errors"
	"strings"
	"sync/atomic"
	"time"
)

const (
	reportUsage       = 1
	reportProgress    = 2
	resourceNameBytes = 15
)

type sentProgress struct {
	at     time.Time
	within time.Duration
}

var lastProgress atomic.Pointer[sentProgress]

// ReportUsage reports the use and limit of a resource of the program's own, in any unit: a heap after a collection, a
// pool. A process may report 4 resources.
//
// A report counts for the clients of this process, else for its nearest parent that has one, such as the command of
// `driftlock lead`. The call never blocks, and does nothing without an agent. It fails only for a wrong argument.
func ReportUsage(name string, used, limit float64) error {
	if name == "" || len(name) > resourceNameBytes || strings.ContainsRune(name, 0) {
		return errors.New("driftlock: the name of a resource has 1 to 15 bytes, none of them zero")
	}
	if !(used >= 0 && used <= 1e30 && limit >= 1e-30 && limit <= 1e30) {
		return errors.New("driftlock: a resource's use is from 0 to 1e30, and its limit is above 0")
	}
	sendReport(reportUsage, name, used, limit, 0)
	return nil
}

// ReportProgress reports that the program makes progress, and will say so again within that time. With 0, the agent
// learns the usual time. Call it also while there is no work. Otherwise it is like ReportUsage.
func ReportProgress(within time.Duration) error {
	if within != 0 && (within < time.Second || within > 7*24*time.Hour) {
		return errors.New("driftlock: the time to the next report of progress is from 1 s to 7 days")
	}
	if last := lastProgress.Load(); last == nil || last.within != within || time.Since(last.at) >= time.Second/10 {
		lastProgress.Store(&sentProgress{time.Now(), within})
		sendReport(reportProgress, "", 0, 0, within)
	}
	return nil
}

func sendReport(kind byte, name string, used, limit float64, within time.Duration) {
	report := programReport{magic: reportMagic, kind: kind, amountUsed: float32(used), amountLimit: float32(limit),
		withinMs: uint32(within.Milliseconds())}
	copy(report.name[:], name)
	sendToAgent(appendLayout(nil, programReportBytes, report))
}
