"""The C++ client's mutations, in the Python and the Go core.

Each has the simulator's arguments that catch it, or None if the core's unit tests do, and for each language the file,
the right text and the wrong text."""

MUTATIONS = {
    "client-skips-mac": (None, {
        "python": ("wire.py", "if not hmac.compare_digest(", "if False and hmac.compare_digest("),
        "go": ("seal.go", "datagram[end:]) != 1", "datagram[end:]) > 1")}),
    "lease-from-receipt": (None, {
        "python": ("core/lease.py", "header.error_ns, sent_ns)", "header.error_ns, now_ns)"),
        "go": ("core_lease.go", "+ 1, sentNs}", "+ 1, nowNs}")}),
    "drift-ignored": (None, {
        "python": ("core/lease.py", "self._drift = drift", "self._drift = 0"),
        "go": ("core_lease.go", "drift: drift", "drift: 0")}),
    "lease-follows-the-clock-back": (None, {
        "python": ("core/lease.py", "if stepped:", "if False:"),
        "go": ("core_lease.go", "if stepped {", "if false {")}),
    "belief-not-rechecked": ("--faults all", {
        "python": ("core/holds.py", "deadline.until_ns = session.lease.until_ns", "deadline.until_ns = NEVER"),
        "go": ("core_holds.go", "return h.attachment.untilNs", "return never")}),
    "late-grant-extended": (None, {
        "python": ("core/holds.py", " or self._has_moved(claim.slot, place)", ""),
        "go": ("core_holds.go", " || s.hasMoved(h.slot, h.place) ||", " ||")}),
    "moved-lock-extended": (None, {
        "python": ("core/holds.py", "        if session.map_version <=", "        if 0 <="),
        "go": ("core_holds.go", "if a.session.mapVersion <=", "if 0 <=")}),
    "release-crosses-reclaim": (None, {
        "python": ("core/call.py", "return changes_a_hold and", "return False and"),
        "go": ("core_call.go", "if changesAHold &&", "if false && changesAHold &&")}),
    "complete-too-early": (None, {
        "python": ("core/core.py", "if self._holds.loose:", "if False:"),
        "go": ("core.go", "if c.locking.holds.loose.size() > 0", "if false")}),
    "divided-group-believed": (None, {
        "python": ("core/operations.py", " or call.is_cancelled", ""),
        "go": ("core_operations.go", " || a.call.isCancelled", "")}),
    "moved-hold-granted-again": (None, {
        "python": ("core/locking.py", "if hold in self.holds.loose:", "if False:"),
        "go": ("core_locking.go", "o.hold.attachment == nil {", "false {")}),
    "release-forgotten": ("--faults all", {
        "python": ("core/session.py", "        call.awaits_cancel, call.due_ns = True, NEVER\n",
                   "        call.on_answer = None\n        return\n"),
        "go": ("core_link.go", "l.session.cancel(c, 0)", "c.onAnswer = nil")}),
}
