// The report as one picture, for a chat or a ticket: the findings, and the first section's figures
// and charts.
#include "src/command/clock/report/canvas.hpp"
#include "src/command/clock/report/document.hpp"
#include "src/command/text/cells.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

constexpr int kWidth = 1400;
constexpr double kMargin = 32.0;
constexpr double kInner = kWidth - 2 * kMargin;
constexpr std::uint32_t kInk = 0x1d2330;
constexpr Pen kHeading{kInk, 22};
constexpr Pen kBody{kInk, 16};
constexpr Pen kSmall{0x5d6678, 13};
constexpr Pen kGrid{0xdfe3ea, 1};

struct Box {
  double left;
  double top;
  double width;
  double height;

  [[nodiscard]] Point place(Point point) const {
    return {left + point.x * width, top + (1 - point.y) * height};
  }
};

// Each draw function returns the position at which the next element may begin.
double draw_paragraph(Canvas& canvas, double top, const std::string& text, Pen pen) {
  table::Row words;
  table::split(text, table::kBlanks, words);
  Point at{kMargin, top + pen.size};
  for (const std::string_view word : words) {
    const double width = canvas.width_of(word, pen);
    if (at.x > kMargin && at.x + width > kMargin + kInner) at = {kMargin, at.y + 1.4 * pen.size};
    canvas.text(at, word, pen);
    at.x += width + canvas.width_of(" ", pen);
  }
  return at.y + 0.6 * pen.size;
}

// `travelled` carries the pattern from one segment to the next.
void draw_dashes(Canvas& canvas, Point from, Point to, Pen pen, double& travelled) {
  const double length = std::hypot(to.x - from.x, to.y - from.y);
  const auto at = [&](double way) {
    return Point{std::lerp(from.x, to.x, way / length), std::lerp(from.y, to.y, way / length)};
  };
  for (int way = 0; way < length; ++way) {
    if (std::fmod(travelled + way, 11.0) < 5.0)
      canvas.line(at(way), at(std::min(way + 1.0, length)), pen);
  }
  travelled += length;
}

void draw_trace(Canvas& canvas, const Box& box, const Trace& trace) {
  const std::uint32_t colour = kOnLight[trace.colour];
  double travelled = 0.0;
  Point before{0.0, kMissing};
  for (const Point& point : trace.points) {
    const Point to = box.place(point);
    const Point from = std::isnan(before.y) ? to : before;
    before = to;
    if (std::isnan(to.y)) continue;
    if (trace.style == Trace::Style::kDots) {
      canvas.line(to, to, {colour, 7});
    } else if (trace.style == Trace::Style::kLine) {
      canvas.line(from, to, {colour, 1.6});
    } else {
      draw_dashes(canvas, from, to, {colour, 1.2}, travelled);
    }
  }
}

double draw_legend(Canvas& canvas, const Box& box, const Chart& chart) {
  Point at{box.left, box.top + box.height + 58};
  for (const Trace& trace : chart.traces) {
    if (trace.label.empty()) continue;
    const double width = 40 + canvas.width_of(trace.label, kSmall);
    if (at.x > box.left && at.x + width > box.left + box.width) at = {box.left, at.y + 19};
    const double from = trace.style == Trace::Style::kDots ? 1.0 : 0.0;
    draw_trace(canvas, {at.x, at.y - 5, 16, 0},
               {"", trace.colour, trace.style, {{from, 0}, {1, 0}}});
    canvas.text({at.x + 24, at.y}, trace.label, kSmall);
    at.x += width;
  }
  return at.y + (at.x > box.left ? 20 : 0);
}

double draw_chart(Canvas& canvas, const Box& room, const Chart& chart) {
  canvas.text({room.left, room.top + 16}, chart.title, kBody);
  const Box box{room.left + 70, std::round(room.top + 34), room.width - 94, room.height};
  const auto label = [&](Point at, const std::string& text, double share_left) {
    canvas.text({at.x - share_left * canvas.width_of(text, kSmall), at.y}, text, kSmall);
  };
  for (const double edge : {0.0, 1.0}) {
    canvas.line(box.place({edge, 0}), box.place({edge, 1}), kGrid);
    canvas.line(box.place({0, edge}), box.place({1, edge}), kGrid);
  }
  for (const Tick& tick : chart.x.ticks) {
    const Point foot = box.place({tick.at, 0});
    canvas.line(foot, box.place({tick.at, 1}), kGrid);
    label({foot.x, foot.y + 19}, tick.label, 0.5);
  }
  for (const Tick& tick : chart.y.ticks) {
    const Point foot = box.place({0, tick.at});
    canvas.line(foot, box.place({1, tick.at}), kGrid);
    label({foot.x - 7, foot.y + 5}, tick.label, 1.0);
  }
  label({box.left + box.width / 2, box.top + box.height + 38}, chart.x_label, 0.5);
  for (const Trace& trace : chart.traces) draw_trace(canvas, box, trace);
  return draw_legend(canvas, box, chart);
}

double draw_section(Canvas& canvas, double top, const Section& section) {
  if (!section.subtitle.empty()) top = draw_paragraph(canvas, top, section.subtitle, kSmall) + 12;
  double left = kMargin;
  for (const Figure& figure : section.figures) {
    canvas.text({left, top + 13}, figure.name, kSmall);
    canvas.text({left, top + 42}, figure.value, kHeading);
    left += kInner / static_cast<double>(section.figures.size());
  }
  double bottom = top + (section.figures.empty() ? 0 : 66);
  bool beside = false;
  for (const Chart& chart : section.charts) {
    if (!beside) top = bottom;
    const bool minor = chart.is_wide() && &chart != section.charts.data();
    const Box room{kMargin + (beside ? kInner / 2 : 0), top, chart.is_wide() ? kInner : kInner / 2,
                   minor ? 110.0 : 220.0};
    bottom = std::max(bottom, draw_chart(canvas, room, chart));
    beside = !beside && !chart.is_wide();
  }
  return bottom;
}

}  // namespace

Result<std::string> write_png(const Document& document, const std::string& font_path) {
  Canvas canvas(kWidth);
  if (const Status font = canvas.load_font(font_path); !font.ok()) return font.error();
  double top = kMargin;
  for (std::size_t i = 0; i < std::min<std::size_t>(document.findings.size(), kColours); ++i) {
    const Document::Finding& finding = document.findings[i];
    top = draw_paragraph(canvas, top, finding.clock, kBody);
    top = draw_paragraph(canvas, top, finding.verdict.headline,
                         {kOnLight[finding.colour()], kHeading.size});
    top = draw_paragraph(canvas, top, joined(finding.verdict.reasons, " "), kBody) + 16;
  }
  return canvas.png(static_cast<int>(draw_section(canvas, top, document.sections[0])));
}

}  // namespace driftlock::cli
