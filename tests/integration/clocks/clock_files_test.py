"""`driftlock clock analyze`, `replay` and `report` on files of every format, against figures that are computed here.

usage: clock_files_test.py DRIFTLOCK
"""

import gzip
import itertools
import json
import pathlib
import random
import shutil
import struct
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable, Iterable
from typing import Any

import clock_logs as logs
from clock_logs import allan, at

DRIFTLOCK = str(pathlib.Path(sys.argv.pop(1)).resolve())
VALUES = logs.offsets()
Content = Iterable[str] | bytes
Line = Callable[[int, int], str]

# A header, and the line of second k with an offset of x ns.
FORMATS: dict[str, tuple[str, Line]] = {
    "statistics": ("=====\n   Date (UTC) Time     IP Address    Std dev'n Est offset\n=====", logs.statistics),
    "statistics by syslog": ("", lambda k, x: f"{at(k, '%b %e %T')} a chrony: {logs.statistics(k, x)}"),
    "tracking": ("", logs.tracking),
    "measurements": ("", logs.measurements),
    "refclocks": ("", lambda k, x: f"{at(k)}.000000 PPS 3 N 1 1.000000e-07 {-x / 1e9:e} 1.000e-06"),
    "loopstats": ("", lambda k, x: f"{logs.mjd(k)} {-x / 1e9:.9f} 11.250 0.000000040 0.001000 4"),
    "peerstats": ("", lambda k, x: f"{logs.mjd(k)} 203.0.113.5 961a {-x / 1e9:.9f} 0.000100000 0.000001 0.000002"),
    "ptp4l": ("ptp4l[1.000]: port 1: LISTENING to UNCALIBRATED on RS_SLAVE", logs.ptp4l),
    "ptp4l by syslog": ("", lambda k, x: logs.ptp4l(k, x, at(k, "%b %e %T") + " a ptp4l: [{}]")),
    "ptp4l late in a journal": ("Apr 05 20:00:00 a cron[7]: started\n" * 5000,
                                lambda k, x: logs.ptp4l(k, x, at(k, "%FT%T+0200") + " a ptp4l[9]: ptp4l[{}]:")),
    "ptp4l restarted": ("", lambda k, x: logs.ptp4l(k, x, f"[ {k}.100000] a ptp4l[{9 + k // 90}]: [{{}}]")),
    "ptp4l in a container": ("", lambda k, x: logs.ptp4l(k, x, at(k, "%FT%T.%fZ") + " stdout F ptp4l[{}]: [p.0:6]")),
    "ptp4l as JSON": ("", lambda k, x: json.dumps({"MESSAGE": logs.ptp4l(k, x, "[{}]"), "__CURSOR": f"i={k}",
                                                   "__REALTIME_TIMESTAMP": f"{1807000000 + k}000000", "_PID": "9"})),
    "ptp4l beside its offsets": ("t,offset_ns,line", lambda k, x: f"{k},{x},{logs.ptp4l(k, x)}"),
    "ptp4l in cells": ("n;line", lambda k, x: f'{k};"{logs.ptp4l(k, x)}"'),
    "ptpd": (f"{at(-1)}, lstn_init, 1", lambda k, x: "\n".join(
        f"{at(k)}.{part}, slv, 0a/1, 0.00005, {x / 1e9:.9f}, 0.1, 0.1, 7.5, {kind}" for part, kind in ("1S", "6D"))),
    "phc2sys": ("", logs.phc2sys),
    "Stable32": ("File: a.phd\nType: Phase\nTau: 1.0e+00\n# Header End",
                 lambda k, x: f"{61500 + k / 86400:.5f} {x}e-9"),
    "TimeLab": ('; a\nSTR 0x00000001 "Trace" b\nDBL 0x00000002 "Sample Interval" 1\nTIC 200', lambda k, x: f" {x}E-9"),
    "CSV": ("Run 7,,\n\nn,when,offset_ns", lambda k, x: f"{k},{at(k)},{x}"),
    "German sheet": ("Datum;Uhr;Offset [µs]", lambda k, x: at(k, "%d.%m.%Y;%T;") + f"{x / 1e3:.4f}".replace(".", ",")),
    "American sheet": ('"Time","Time Error (ns)"', lambda k, x: f'"{at(k, "%m/%d/%y %I:%M:%S %p")}","{x:,.1f}"'),
    "British sheet": ("time\tphase\n\tns", lambda k, x: f"{at(k, '%d/%m/%Y %T')}\t{x}"),
    "minutes alone": ("time,offset_ns", lambda k, x: f"{at(k, '%H:%M')},{x}"),
    "units in cells": ("Time,value", lambda k, x: f"{1807000000000 + 1000 * k},{f'{x} ns' if k % 2 else f'{x}e-3 us'}"),
    "first rows without a value": ("time,offset_ns\n-2,#DIV/0!\n-1,", lambda k, x: f"{k},{x}"),
    "remarks of two lines": ("t,offset_ns,remark", lambda k, x: f"{k},{x}," + '"a\nb"' * (k == 9)),
    "date and time under one name": ("time offset_ns", lambda k, x: f"{at(k)} {x}"),
    "lined up by tabs": ("", lambda k, x: f"\t{k}" + "\t" * (1 + (k < 100)) + f"{x}e-9"),
    "grep's colours": ("", lambda k, x: logs.ptp4l(k, x).replace("offset", "\x1b[01;31m\x1b[Koffset\x1b[m")),
    "grep's numbers": ("", lambda k, x: f"ptp.log:{k}:{logs.ptp4l(k, x)}"),
    "months in German": ("", lambda k, x: logs.ptp4l(k, x, at(k, "Mär %d %T") + " a ptp4l[9]: [{}]")),
    "minutes and seconds": ("time,offset_ns", lambda k, x: f"{at(k, '%M:%S.0')},{x}"),
    "dates without marks": ("date,time,offset_ns", lambda k, x: f"{at(k, '%Y%m%d,%H%M%S')},{x}"),
    "each row twice": ("time,offset_ns", lambda k, x: f"{at(k)} CEST,{x}\n" * 2),
    "decimal commas alone": ("", lambda k, x: f"{x / 1e9:.3E}".replace(".", ",")),
}


def lines_of(name: str) -> list[str]:
    header, line = FORMATS[name]
    return [header, *itertools.starmap(line, enumerate(VALUES))]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def call(self, command: str, content: Content, *options: str) -> subprocess.CompletedProcess[bytes]:
        data = content if isinstance(content, bytes) else "\n".join(content).encode()
        return subprocess.run([DRIFTLOCK, "--json", "clock", command, "-", *options], input=data, cwd=self.folder,
                              capture_output=True, timeout=120)

    def ask(self, command: str, content: Content, *options: str) -> Any:
        ended = self.call(command, content, *options)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return json.loads(ended.stdout)

    def report(self, content: Content, *options: str) -> Any:
        return self.ask("report", content, "--no-png", *options)["clocks"][0]

    def check(self, answer: Any, right: float, gaps: int = 0) -> None:
        self.assertAlmostEqual(answer["deviations"][0]["oadev"] / right, 1, places=5, msg=answer["read"])
        self.assertEqual(answer["read"]["gaps"], gaps)

    def refused(self, content: Content, cause: str, *options: str) -> None:
        ended = self.call("analyze", content, *options)
        self.assertEqual(ended.returncode, 2, ended.stderr)
        self.assertRegex(ended.stderr.decode(), cause)


class Reading(Case):
    def test_each_format_is_found_with_its_unit_and_sign(self) -> None:
        for name in FORMATS:
            with self.subTest(name):
                clock = self.report(lines_of(name))
                self.assertAlmostEqual(clock["stability"][0]["oadev"]["value"] / allan(VALUES), 1, places=5)
                self.assertAlmostEqual(clock["constant_te_ns"], sum(VALUES) / len(VALUES), places=5)

    def test_a_path_delay_counts_under_any_usual_name(self) -> None:
        def verdict(names: str, *options: str) -> Any:
            rows = [f"{1807000000 + k},{x},{9_000_000 + k % 7}" for k, x in enumerate(VALUES)]
            return self.report([names, *rows], *options)["reasons"]
        right = verdict("Time,Offset_ns,Path_Delay_ns")
        self.assertIn("path delay", json.dumps(right))
        for name in ("Path_Delay", "meanPathDelay", "PATHDELAY", "path delay", "MPD"):
            with self.subTest(name):
                self.assertEqual(verdict(f"Time,Offset,{name}", "--unit", "ns"), right)
                self.assertEqual(verdict(f"Time,Offset_ns,{name}"), right)
        rows = [f"{k},{x},9000000" for k, x in enumerate(VALUES)]
        scaled = self.report(["t,Offset,Path_Delay", *rows], "--scale", "1e-9")
        self.assertIn("(Path_Delay) left out", json.dumps(scaled))

    def test_encodings(self) -> None:
        text = "\r\n".join(lines_of("German sheet"))
        saved = [text.encode(each) for each in ("utf-8-sig", "utf-16", "utf-16-be", "latin-1")]
        for data in (*saved, gzip.compress(text.encode()), text.replace("\n", "").encode()):
            self.check(self.ask("analyze", data), allan(VALUES))

    def test_gaps_stay_gaps(self) -> None:
        values = [None if 50 <= k < 80 else x + 9000 * (k >= 80) for k, x in enumerate(VALUES)]
        self.check(self.ask("analyze", (logs.ptp4l(k, x) for k, x in enumerate(values) if x)), allan(values), 1)
        for separator in "\t, ":
            rows = [separator.join([str(k), str(x or ""), "21.5"]) for k, x in enumerate(values)]
            self.check(self.ask("analyze", rows, "--column", "2", "--unit", "ns"), allan(values), 1)

    def test_frequency_is_not_integrated_over_a_gap(self) -> None:
        rates = ["NaN" if k == 70 else f"{b - a + 5000}" for k, (a, b) in enumerate(zip(VALUES, VALUES[1:]))]
        self.check(self.ask("analyze", rates, "--unit", "ppb"), allan([*VALUES[:71], None, *VALUES[71:]]), 1)

    def test_newest_first(self) -> None:
        header, *rows = lines_of("CSV")
        self.check(self.ask("analyze", [header, *reversed(rows)]), allan(VALUES))

    def test_a_recording_of_format_1_goes_on_after_a_reboot(self) -> None:
        header = "# driftlock clock samples, version 1; source system; ns_per_tick 1"
        rows = [f"{k % 100}000000000 {k % 100}000000000 {(1807000000 + k) * 10**9 - x} 1000 0 0.0 1"
                for k, x in enumerate(VALUES)]
        for between in ([header], []):
            answer = self.ask("analyze", [header, *rows[:100], *between, *rows[100:]])
            self.check(answer, allan([*VALUES[:100], None, *VALUES[100:]]), 1)

    def test_several_clocks_are_several_records(self) -> None:
        other = logs.offsets(seed=2)
        ways: list[Callable[[int, int, str], str]] = [
            lambda k, x, n: logs.statistics(k, x, f"203.0.113.{n}"), lambda k, x, n: logs.phc2sys(k, x, f"eth{n}"),
            lambda k, x, n: logs.ptp4l(k, x, f"a ptp4l[{n}]: [{{}}]"), lambda k, x, n: f"{at(k)},c{n},{x}"]
        for way in ways:
            rows = ["time,which,offset_ns",
                    *(f"{way(k, x, '7')}\n{way(k, other[k], '8')}" for k, x in enumerate(VALUES))]
            first, second = self.ask("analyze", rows)["records"]
            self.check(first, allan(VALUES))
            self.check(second, allan(other))
            self.check(self.ask("analyze", rows, "--record", "8"), allan(other))

    def test_what_is_ambiguous_names_the_option_that_settles_it(self) -> None:
        for rows, option, value in (
                (["offset", *map(str, VALUES)], "--unit", "ns"),
                (["offset_ns", *(f"{x:,}" for x in VALUES)], "--decimal", "point"),
                (["offset_ns", *(f"{x - 1000:,}".replace(",", ".") for x in VALUES)], "--decimal", "comma"),
                ([f"{k} 21.5 {x}e-9" for k, x in enumerate(VALUES)], "--column", "3")):
            self.refused(rows, option)
            self.check(self.ask("analyze", rows, option, value), allan(VALUES))
        self.refused((f"{500 * k + x},5" for k, x in enumerate(VALUES)), "--separator")
        days = [f"{k + 1}/3/2027,{x}e-9" for k, x in enumerate(VALUES[:10])]
        self.refused(days, "--date-order")
        self.check(self.ask("analyze", days, "--date-order", "dmy"), allan(VALUES[:10], 86400))

    def test_bad_input_is_refused_for_its_cause(self) -> None:
        self.refused(b"", "empty")
        self.refused(b"PK\x03\x04", "CSV")
        self.refused(gzip.compress("\n".join(lines_of("ptp4l")).encode())[:-30], "cut off")
        self.refused(["1"] * 20 + ["\x1b[2J"] + ["1"] * 20, r'line 21: "\\x1b\[2J"')
        self.refused(lines_of("tracking"), "unit is s", "--input", "offset")

    def test_what_is_no_record_of_offsets_is_refused(self) -> None:
        self.refused(["Time [s],PinS1", *(f"{k},{k % 2}" for k in range(50))], "logic levels")
        self.refused(["time,rtt_ms", *(f"{k},{x}" for k, x in enumerate(VALUES))], "no column is a clock's offset")
        self.refused((f"{k + x / 1e4}" for k, x in enumerate(VALUES)), "times of events")
        self.refused(["time,reach,offset_ms", *(f"{k},0,0.0" for k in range(50))], "never synchronized")
        self.refused((f"ptp4l[{k}.0]: selected local clock 0a as best master" for k in range(50)), "never synchronized")
        self.refused(["System time : 0.1 seconds slow of NTP time"] * 50, "chronyc.*tracking.log")
        self.refused(["  remote  refid  st t when poll reach  delay  offset  jitter"], "ntpq.*peerstats")

    def test_gzip_expands_within_limits(self) -> None:
        self.refused(gzip.compress(b"\n" * 10**6) * 11, "limit for gzip")
        self.refused(gzip.compress(b"#" * 10**6 + b"\n") * 540, "limit for gzip")

    def test_whole_days_of_a_spreadsheet(self) -> None:
        rows = ["Date,offset_ns", *(f"{45000 + 7 * k},{x}" for k, x in enumerate(VALUES))]
        self.check(self.ask("analyze", rows), allan(VALUES, 7 * 86400))

    def test_common_options_may_follow_and_a_missing_program_is_named(self) -> None:
        self.check(self.ask("analyze", lines_of("CSV"), "--timeout=1s", "--tau", "1", "-n", "3"), allan(VALUES))
        alone = shutil.copy(DRIFTLOCK, self.folder)
        ended = subprocess.run([alone, "clock", "analyze", "-"], env={"PATH": str(self.folder)}, capture_output=True)
        self.assertIn(b"cannot run driftlock-clock", ended.stderr)

    def test_damaged_files_are_read_or_refused(self) -> None:
        chance = random.Random(3)
        for name in FORMATS:
            data = bytearray("\n".join(lines_of(name)[:40]).encode())
            for _ in range(4):
                data[chance.randrange(len(data))] = chance.choice(b'\x00\n ,;"[]e9-\xff')
                self.assertIn(self.call("report", bytes(data), "--no-png").returncode, (0, 2), data)


class Replay(Case):
    def test_no_forecast_is_scored_in_a_gap_or_beyond_the_end(self) -> None:
        rows = [logs.ptp4l(k, x + 3000 * k) for k, x in enumerate(VALUES) if not 100 <= k < 130]
        horizon, = self.ask("replay", rows, "--horizons", "1,1000", "--baselines")["horizons"]
        self.assertEqual(horizon["forecasts"], 59 + 69)
        self.assertLess(horizon["rms_ns"], 60)

    def test_a_hard_bound_that_never_formed_is_no_number(self) -> None:
        horizon, = self.ask("replay", (logs.ptp4l(k, x * 2e4) for k, x in enumerate(VALUES[:50])))["horizons"]
        self.assertIsNone(horizon["hard_half_width_ns"])

    def test_a_clock_that_is_set_back_by_an_hour(self) -> None:
        answer = self.ask("replay", (logs.ptp4l(k, x - 3600e9 * (k >= 100)) for k, x in enumerate(VALUES)))
        self.assertEqual(answer["jumps"], [100])
        self.assertLess(answer["horizons"][0]["rms_ns"], 100)


class Report(Case):
    def test_events_and_verdict(self) -> None:
        clock = self.report(logs.eventful_ptp4l())
        self.assertEqual((clock["steps"], clock["outliers"], clock["reference_changes"]), (1, 1, 1))
        self.assertEqual(clock["max_abs_te_ns"], logs.offsets(4000)[1000] - 500)
        self.assertEqual(clock["shortest_lease_ns"], 20 * (clock["max_abs_te_ns"] + 640))
        self.assertGreater(clock["failed_forecasts"], 0)
        self.assertIn("an outlier, at 1500 s", clock["reasons"][1])
        self.assertTrue(clock["good_enough"])
        self.assertFalse(self.report(logs.eventful_ptp4l(), "--lease-ms", "0.01")["good_enough"])

    def test_the_advised_lease_is_good_enough(self) -> None:
        rows = [logs.ptp4l(k, x) for k, x in enumerate(VALUES)]
        after_hours = [logs.ptp4l(k + 3 * 3600, x) for k, x in enumerate(VALUES)]
        for lines in (rows, rows + after_hours, [*rows, logs.ptp4l(200, 2e9, state=0), *after_hours]):
            lease_ms = self.report(lines)["shortest_lease_ns"] / 1e6
            self.assertTrue(self.report(lines, "--lease-ms", str(lease_ms * 1.01))["good_enough"])
            self.assertFalse(self.report(lines, "--lease-ms", str(lease_ms * 0.99))["good_enough"])
        self.assertIn("in a gap of 2.94 h", self.report(rows + after_hours)["reasons"][1])

    def test_a_slow_clock_keeps_its_rate_beside_a_fast_one(self) -> None:
        slow = [f"{2 * k},{x}" for k, x in enumerate(VALUES)]
        joined = [row for k, each in enumerate(slow)
                  for row in (f"{each},", *(f"{2 * k + part / 8},,{part}" for part in range(1, 16)))]
        alone = self.report(["time,slow_offset_ns", *slow])
        beside = self.report(["time,slow_offset_ns,fast_offset_ns", *joined], "--column", "slow_offset_ns")
        for field in ("interval_s", "gaps", "values"):
            self.assertEqual(beside["read"][field], alone["read"][field], field)
        self.assertEqual(beside["stability"], alone["stability"])

    def test_a_lost_lock_counts_and_a_skipped_start_does_not(self) -> None:
        rows = [logs.ptp4l(k, x) for k, x in enumerate(VALUES)]
        self.assertFalse(self.report([*rows, logs.ptp4l(200, 2e9, state=0)])["good_enough"])
        self.assertEqual(self.report([logs.ptp4l(-1, 2e9), *rows], "--skip", "1")["max_abs_te_ns"], max(VALUES))

    def test_time_without_a_reference_counts(self) -> None:
        ways: list[tuple[Line, str]] = [
            (logs.ptp4l, "ptp4l[700.0]: port 1 (eth0): SLAVE to FAULTY on FAULT_DETECTED"),
            *((lambda k, x, by=name: f"{by}[{500 + k}.0]: eth0 offset {x:.0f} s2 freq +0", f"{name}[700.0]: {loss}")
              for name, loss in (("ts2phc", "source ts not valid"), ("ts2phc", "eth0 offset 1 s3 freq +0 holdover"),
                                 ("phc2sys", "source clock not ready, waiting..."))),
            (logs.tracking, logs.tracking(200, 0).replace(" N ", " ? ")),
            (FORMATS["ptpd"][1], f"{at(200)}, lstn_reset, 2"), (lambda k, x: f"{k},2,{x}", "200,16,0")]
        for line, loss in ways:
            rows = ["time,stratum,offset_ns", *itertools.starmap(line, enumerate(VALUES)), loss]
            for end, good in (([], False), ([line(210, 2000)], True), ([line(900, 2000)], False)):
                clock = self.report(rows + end)
                self.assertIs(clock["good_enough"], good, loss)
                self.assertIn("lost its master", str(clock["reasons"]))

    def test_a_daemon_is_judged_by_the_source_that_it_has_selected(self) -> None:
        far, near = "203.0.113.9", "203.0.113.5"
        rows = [logs.statistics(k, ns + off_ns, server)
                for k, ns in enumerate(VALUES) for server, off_ns in ((far, 3e8), (near, 0))]
        likeliest = self.report(rows)
        self.assertTrue(likeliest["good_enough"])
        self.assertIn("tracking.log", str(likeliest["reasons"]))
        for selected, verdicts in ((near, [True, True, None]), (far, [False, True, None])):
            tracked = [logs.tracking(k, ns, selected) for k, ns in enumerate(VALUES)]
            noisy = [logs.statistics(k, 3e8 + k * 1e6, far) for k in range(len(VALUES))]
            clocks = self.ask("report", noisy + rows[1::2] + tracked, "--no-png")["clocks"]
            self.assertEqual([clock["good_enough"] for clock in clocks], verdicts)

    def test_no_verdict_without_evidence(self) -> None:
        self.assertIsNone(self.report(logs.ptp4l(k, 0) for k in range(50))["good_enough"])
        self.assertIsNone(self.report(map(str, VALUES))["good_enough"])
        good = ["time,offset_ns", *(f"{k},{k * 7 % 13}" for k in range(100))]
        self.assertTrue(self.report(good)["good_enough"])
        for rest in ([f"{k},NaN" for k in range(100, 900)], [f"{k},5" for k in range(100, 900)], ["900,1", "901,2"]):
            self.assertIsNone(self.report(good + rest)["good_enough"], rest[0])

    def test_the_error_before_chronyd_synchronized_does_not_count(self) -> None:
        first = logs.tracking(-1, 2000).replace("1.200e-04", "1.500e+00")
        self.assertAlmostEqual(self.report([first, *lines_of("tracking")])["error_ns"], 120000)

    def test_an_offset_beyond_the_error_that_chronyd_states_counts(self) -> None:
        clock = self.report([*lines_of("tracking"), logs.tracking(200, -2e8)])
        self.assertEqual((clock["error_ns"], clock["good_enough"]), (2e8, False))
        self.assertNotIn("node's own time", str(clock["reasons"]))

    def test_masks(self) -> None:
        steady = [f"{25 + (x - 2000) / 100}e-9" for x in logs.offsets(12500)]
        masks = self.report(steady)["masks"]
        self.assertEqual([name for name, result in masks.items() if result != "within"],
                         ["G.8273.2 class B", "G.8273.2 class C", "G.8273.2 class D"])
        self.assertEqual(self.report(steady[:500])["masks"]["G.8273.2 class B"], "within, in part")
        ramp = self.report(f"{k * 0.08}e-9" for k in range(1100))["masks"]  # MTIE(1000 s) = 80 ns
        self.assertEqual((ramp["G.8262 EEC 1"], ramp["G.8262 EEC 2"]), ("within, in part", "exceeded"))

    def test_intervals_are_those_of_stable32(self) -> None:
        """On the 1000 points of NIST SP 1065, by Stable32's results that AllanTools publishes."""
        numbers = itertools.accumulate(range(999), lambda n, _: 16807 * n % 2147483647, initial=1234567890)
        point = self.report((str(n / 2147483647) for n in numbers), "--unit", "s/s")["stability"][4]
        self.assertEqual((point["tau_s"], point["noise"]), (16, "white FM"))
        for name, right in (("ohdev", (5.6173e-2, 6.0638e-2, 6.6369e-2)), ("tdev_ns", (3.5123e8, 3.8221e8, 4.2317e8))):
            for end, figure, delta in zip(("low", "value", "high"), right, (2e-3, 2e-5, 2e-3)):
                self.assertAlmostEqual(point[name][end] / figure, 1, delta=delta)

    def test_summaries_have_a_report_and_no_deviations(self) -> None:
        rows = [f"ptp4l[{k}.000]: rms 9 max {x} freq +10 +/- 2 delay 640 +/- 1" for k, x in enumerate(VALUES)]
        self.refused(rows, "summaries")
        clock = self.report(rows)
        self.assertEqual(clock["max_abs_te_ns"], max(VALUES))
        self.assertNotIn("stability", clock)

    def test_the_page_keeps_text_as_text_and_has_its_picture(self) -> None:
        self.ask("report", ["<b>offset_ns,'><i>offset_us", *(f"{x},5" for x in VALUES)], "--out", "two.html")
        page = (self.folder / "two.html").read_text()
        self.assertIn("&#60;b&#62;offset_ns", page)
        self.assertIn("Side by side", page)
        self.assertNotRegex(page, r"<b>|<i>|<script|https?:|[^a-z]nan\b")
        self.assertEqual(struct.unpack(">4s12xI", (self.folder / "two.png").read_bytes()[:20]), (b"\x89PNG", 1400))


if __name__ == "__main__":
    unittest.main()
