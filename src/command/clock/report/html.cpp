// A chart stretches with the page while its labels keep their size: lines are in an inner SVG that
// is scaled, labels are placed in percent.
#include "src/command/clock/report/document.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

constexpr const char* kHead = R"(<!doctype html>
<html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
)";

constexpr const char* kStyle = R"(
:root { color-scheme: light dark; --paper: #f7f7f4; --card: #fff; --ink: #1d2330; --faint: #5d6678;
  --line: #dfe3ea }
@media (prefers-color-scheme: dark) {
  :root { --paper: #12151c; --card: #1a1f29; --ink: #e6e9f0; --faint: #94a0b5; --line: #2c3442 } }
* { box-sizing: border-box }
body { max-width: 76rem; margin: auto; padding: 1rem; background: var(--paper); color: var(--ink);
  font: 15px/1.45 system-ui, sans-serif; font-variant-numeric: tabular-nums }
h1 { font-size: 1.4rem; margin: .3rem 0 }
h2 { font-size: 1.15rem; margin: 1.8rem 0 0 }
h2, p, a, li { overflow-wrap: anywhere }
p, a, dt, th { color: var(--faint) }
p { margin: .3rem 0 }
article, figure, details, dl div { background: var(--card); border: 1px solid var(--line);
  border-radius: 8px; padding: .7rem .9rem; margin: 0; min-width: 0; break-inside: avoid }
article, details, dl, .charts { margin: .7rem 0 0 }
article { border-left: 5px solid }
article h2 { margin: 0; text-wrap: balance }
article p, li span { color: var(--ink) }
dl, .charts { display: grid; gap: .7rem }
dl { grid-template-columns: repeat(auto-fit, minmax(8.6rem, 1fr)) }
dt, th, li, details p, figure p { font-size: .8rem }
dl div { display: grid; align-content: space-between }
dd { margin: 0; font-size: 1.2rem; font-weight: 600 }
.charts { grid-template-columns: repeat(auto-fit, minmax(min(26rem, 100%), 1fr)) }
.wide { grid-column: 1 / -1 }
figcaption, summary { font-weight: 600 }
summary { cursor: pointer }
figure p { text-align: center }
figure > svg { display: block; height: 13rem; width: calc(100% - var(--labels) - 10px);
  margin: .8rem 0 1.5rem var(--labels) }
.wide ~ .wide > svg { height: 7rem }
svg { overflow: visible }
text { fill: var(--faint); font-size: 11px }
line, rect { stroke: var(--line); fill: none }
path { fill: none; stroke: currentColor; stroke-width: 1.5; stroke-linecap: round;
  stroke-linejoin: round; vector-effect: non-scaling-stroke }
.dashes { stroke-dasharray: 5 5 }
.dots { stroke-width: 6 }
ul { display: flex; flex-wrap: wrap; gap: 0 1rem; margin: 0; padding: 0; list-style: none }
li svg { margin-right: .4rem }
details div { overflow-x: auto }
table { border-collapse: collapse; width: 100%; margin-top: .4rem; font-size: .9rem }
th, td { text-align: left; padding: .25rem .8rem .25rem 0; border-bottom: 1px solid var(--line) }
td:first-child { min-width: 7em }
td:last-child { overflow-wrap: anywhere }
.long td { white-space: nowrap }
)";

std::string element(const char* tag, std::string_view text, const std::string& attributes = "") {
  return formatted("<{}{}>{}</{}>", tag, attributes, escaped_markup(text), tag);
}

std::string colour_rules(const std::array<std::uint32_t, kColours>& colours) {
  std::string rules;
  for (std::size_t i = 0; i < colours.size(); ++i)
    rules += formatted(".c{} {{ color: #{:06x} }}\n", i, colours[i]);
  return rules;
}

std::string path(const Trace& trace, const std::string& moves) {
  constexpr const char* kStyles[] = {"line", "dashes", "dots", "dashes"};
  return formatted("<path class='c{} {}' d='{}'/>", std::size_t{trace.colour},
                   kStyles[static_cast<int>(trace.style)], moves);
}

// "h0" makes a dot of a point that stands alone.
std::string moves_of(const Trace& trace) {
  std::string moves;
  bool drawing = false;
  for (const Point& point : trace.points) {
    if (!std::isnan(point.y))
      moves += formatted("{}{:.0f} {:.0f}{}", drawing ? 'L' : 'M', 4000 * point.x,
                         1000 * (1 - point.y), drawing ? "" : "h0");
    drawing = !std::isnan(point.y) && trace.style != Trace::Style::kDots;
  }
  return moves;
}

// The content of an SVG element that has the size of the chart's frame.
std::string plot_of(const Chart& chart) {
  std::string page = "<rect width='100%' height='100%'/>";
  for (const Tick& tick : chart.x.ticks) {
    const double x = 100 * tick.at;
    page += formatted("<line x1='{:.2f}%' x2='{:.2f}%' y2='100%'/>", x, x);
    page += element("text", tick.label,
                    formatted(" x='{:.2f}%' y='100%' dy='17' text-anchor='middle'", x));
  }
  for (const Tick& tick : chart.y.ticks) {
    const double y = 100 * (1 - tick.at);
    page += formatted("<line y1='{:.2f}%' y2='{:.2f}%' x2='100%'/>", y, y);
    page +=
        element("text", tick.label, formatted(" x='-6' y='{:.2f}%' dy='4' text-anchor='end'", y));
  }
  page += "\n<svg viewBox='0 0 4000 1000' preserveAspectRatio='none'>";
  for (const Trace& trace : chart.traces) page += path(trace, moves_of(trace));
  return page + "</svg>";
}

std::string legend_mark(const Trace& trace) {
  return path(trace, trace.style == Trace::Style::kDots ? "M8 4h0" : "M0 4h16");
}

void add_chart(std::string& page, const Chart& chart, std::size_t label_letters) {
  page += formatted("<figure{}>", chart.is_wide() ? " class='wide'" : "") +
          element("figcaption", chart.title);
  page += formatted("<svg role='img' aria-label='{}' style='--labels: {}px'>",
                    escaped_markup(chart.title), 7 * label_letters + 4);
  page += plot_of(chart) + "</svg>\n" + element("p", chart.x_label) + "<ul>";
  for (const Trace& trace : chart.traces) {
    if (trace.label.empty()) continue;
    page += "<li><svg width='16' height='8'>" + legend_mark(trace);
    page += "</svg>" + element("span", trace.label) + "</li>";
  }
  page += "</ul></figure>\n";
}

void add_table(std::string& page, const Table& table) {
  page += (table.folded ? "<details>" : "<details open>") + element("summary", table.title);
  page += table.rows[0].size() > 3 ? "<div><table class='long'>" : "<div><table>";
  for (const std::vector<std::string>& row : table.rows) {
    page += "<tr>";
    for (const std::string& cell : row) {
      const bool judges = cell == "exceeded" || cell.starts_with("within");
      page += element(
          &row == table.rows.data() ? "th" : "td", cell,
          judges ? formatted(" class='c{}'", std::size_t{cell == "exceeded" ? kRed : kGreen}) : "");
    }
    page += "</tr>\n";
  }
  page += "</table></div>" + element("p", table.note) + "</details>\n";
}

void add_section(std::string& page, const Section& section, std::size_t number) {
  page += formatted("<section id='s{}'>", number) + element("h2", section.title) +
          element("p", section.subtitle) + "<dl>";
  for (const Figure& figure : section.figures) {
    page += "<div>" + element("dt", figure.name) + element("dd", figure.value) + "</div>";
  }
  page += "</dl>\n<div class='charts'>";
  std::size_t letters = 0;  // the same for all, so that their time axes line up
  for (const Chart& chart : section.charts) {
    for (const Tick& tick : chart.y.ticks) letters = std::max(letters, tick.label.size());
  }
  for (const Chart& chart : section.charts) add_chart(page, chart, letters);
  page += "</div>\n";
  for (const Table& table : section.tables) add_table(page, table);
  page += "</section>\n";
}

}  // namespace

std::string write_svg(const Chart& chart) {
  std::string picture =
      "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 760 520' font-family='sans-serif'>\n"
      "<style>" +
      (kStyle + colour_rules(kOnLight)) +
      "</style><rect width='100%' height='100%' style='fill: var(--card)'/>\n";
  picture += element("text", chart.title, " x='80' y='24' style='font-size: 16px'");
  int x = 80;
  for (const Trace& trace : chart.traces) {
    picture += formatted("<g transform='translate({} 38)'>{}{}</g>", x, legend_mark(trace),
                         element("text", trace.label, " x='22' y='8'"));
    x += 90;
  }
  picture += "<svg x='80' y='60' width='650' height='400'>" + plot_of(chart) + "</svg>\n";
  return picture + element("text", chart.x_label, " x='405' y='502' text-anchor='middle'") +
         "</svg>\n";
}

std::string write_html(const Document& document) {
  std::string page = kHead + element("title", "Clock report: " + document.findings[0].clock);
  page += "\n<style>" + (kStyle + colour_rules(kOnLight)) +
          "@media (prefers-color-scheme: dark) {\n" + colour_rules(kOnDark) +
          "}</style>\n<main><h1>Clock report</h1>\n";
  std::size_t number = document.sections.size() - document.findings.size();
  for (const Document::Finding& finding : document.findings) {
    page += formatted("<article class='c{}'>", std::size_t{finding.colour()});
    page += element("a", finding.clock, formatted(" href='#s{}'", number++));
    page += element("h2", finding.verdict.headline) +
            element("p", joined(finding.verdict.reasons, " ")) + "</article>\n";
  }
  for (std::size_t i = 0; i < document.sections.size(); ++i)
    add_section(page, document.sections[i], i);
  page += "<h2>Method and sources</h2>";
  for (const std::string& paragraph : document.method) page += element("p", paragraph);
  return page + "<p>Made by driftlock clock report.</p></main></html>\n";
}

}  // namespace driftlock::cli
