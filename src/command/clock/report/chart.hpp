// Chart: a chart, independent of the output format. A value. Traces are in the data's units until
// fit_axes(); then x and y go from 0 to 1, rightward and upward.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "src/command/text/dates.hpp"

namespace driftlock::cli {

enum Colour : std::size_t { kBlue, kOrange, kGreen, kPurple, kRed, kTeal, kGold, kGrey, kColours };
inline constexpr std::array<std::uint32_t, kColours> kOnLight{
    0x2563b0, 0xc2571a, 0x2e7d4f, 0x8a3ffc, 0xc01c48, 0x0b8793, 0x9a7b00, 0x667085};
inline constexpr std::array<std::uint32_t, kColours> kOnDark{
    0x6aa9ff, 0xf0935a, 0x63c98d, 0xbe95ff, 0xff7a93, 0x4fd1dc, 0xe0c04c, 0x94a0b5};

struct Point {
  double x = 0.0;
  double y = 0.0;  // NaN: the line is broken here
};

struct Trace {
  enum class Style { kLine, kDashes, kDots, kRules };  // kRules: from bottom to top at each x

  std::string label;  // empty: not in the legend
  Colour colour = kBlue;
  Style style = Style::kLine;
  std::vector<Point> points{};
};

struct Tick {
  double at = 0.0;
  std::string label;
};

struct Axis {
  enum class Scale { kMoments, kNanoseconds, kLogNanoseconds, kLogSeconds, kLogRatio };

  Scale scale = Scale::kNanoseconds;
  table::Calendar calendar = table::Calendar::kNone;  // of kMoments
  std::vector<Tick> ticks{};
};

struct Chart {
  std::string title;
  std::string x_label;
  Axis x;
  Axis y;
  std::vector<Trace> traces{};

  [[nodiscard]] bool is_wide() const { return x.scale == Axis::Scale::kMoments; }
};

// Traces without a point to show are removed.
void fit_axes(Chart& chart);

}  // namespace driftlock::cli
