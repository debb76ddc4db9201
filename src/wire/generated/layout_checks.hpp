// Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "src/wire/program_report.hpp"
#include "src/wire/witness.hpp"

namespace driftlock::wire {

static_assert(sizeof(HostSigns) == 16);
static_assert(offsetof(HostSigns, state) == 0);
static_assert(offsetof(HostSigns, memory) == 2);
static_assert(offsetof(HostSigns, throttled) == 4);
static_assert(offsetof(HostSigns, processor_limit) == 6);
static_assert(offsetof(HostSigns, memory_stall) == 8);
static_assert(offsetof(HostSigns, io_stall) == 10);
static_assert(offsetof(HostSigns, processor_stall) == 12);
static_assert(offsetof(HostSigns, run_queue_ms) == 14);

static_assert(sizeof(PathSigns) == 12);
static_assert(offsetof(PathSigns, requests) == 0);
static_assert(offsetof(PathSigns, replies) == 4);
static_assert(offsetof(PathSigns, p99_us) == 8);

static_assert(sizeof(ProcessUsage) == 92);
static_assert(offsetof(ProcessUsage, process) == 0);
static_assert(offsetof(ProcessUsage, age_s) == 4);
static_assert(offsetof(ProcessUsage, age_fraction_ms) == 8);
static_assert(offsetof(ProcessUsage, amounts) == 12);
static_assert(offsetof(ProcessUsage, resident_bytes) == 68);
static_assert(offsetof(ProcessUsage, threads) == 72);
static_assert(offsetof(ProcessUsage, processor_ms) == 76);
static_assert(offsetof(ProcessUsage, faults) == 80);
static_assert(offsetof(ProcessUsage, progress_silent_ms) == 84);
static_assert(offsetof(ProcessUsage, progress_allowed_ms) == 88);

static_assert(sizeof(OwnUsage) == 92);
static_assert(offsetof(OwnUsage, amounts) == 0);
static_assert(offsetof(OwnUsage, names) == 32);

static_assert(sizeof(ProgramReport) == 32);
static_assert(offsetof(ProgramReport, magic) == 0);
static_assert(offsetof(ProgramReport, kind) == 4);
static_assert(offsetof(ProgramReport, name) == 5);
static_assert(offsetof(ProgramReport, amount.used) == 20);
static_assert(offsetof(ProgramReport, amount.limit) == 24);
static_assert(offsetof(ProgramReport, within_ms) == 28);

}  // namespace driftlock::wire
