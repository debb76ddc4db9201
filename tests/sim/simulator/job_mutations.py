"""Deliberate bugs in the decisions of `driftlock run`: found by --run."""

CONTROL = "src/job/job_control.cpp"

JOB_MUTATIONS = [
    ("grace-outlasts-lease", "a job gets its whole grace, although its lease ends", [
        (CONTROL, "if (is_ending() && !may_resume", "if (!MUTANT && is_ending() && !may_resume")]),
    ("freeze-unconfirmed", "a job counts as frozen before the kernel has confirmed that", [
        (CONTROL, "return freeze == Freeze::kWorksOn &&", "return !MUTANT && freeze == Freeze::kWorksOn &&")]),
    ("lost-job-stays-frozen", "a job that has lost its lock is left frozen", [
        (CONTROL, "if (lease.is_lost ||", "if ((!MUTANT && lease.is_lost) ||")]),
    ("children-forgotten", "the lock is released when the command has ended", [
        (CONTROL, "if (!host_.has_processes() ||", "if (MUTANT || !host_.has_processes() ||")]),
    ("ctrl-z-is-a-failure", "a front that the user has suspended counts as failed", [
        (CONTROL, "if (is_stopped_by_user_ || is_lost()", "if ((!MUTANT && is_stopped_by_user_) || is_lost()")]),
    ("notice-too-late", "SIGTERM comes only just before SIGKILL", [
        (CONTROL, "(!lease.is_safe && lease.left", "(!MUTANT && !lease.is_safe && lease.left")]),
    ("terminated-twice", "one request to stop is passed on for each process of `run`", [
        (CONTROL, "    terminated_at_ = host_.now();", "    if (!MUTANT) terminated_at_ = host_.now();")]),
]
