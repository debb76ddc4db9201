// Document: a report in plain text, tables and charts, and the two ways to write it. Pure, except
// for the font that the picture reads. Invariant: its strings are not escaped; each writer does
// that.
#pragma once

#include "src/command/clock/analysis/assessment.hpp"
#include "src/command/clock/report/chart.hpp"

namespace driftlock::cli {

struct Table {
  std::string title;
  std::vector<std::vector<std::string>> rows;  // the first has the names
  std::string note{};
  bool folded = false;
};

struct Figure {
  std::string name;
  std::string value;
};

struct Section {
  std::string title;
  std::string subtitle;
  std::vector<Figure> figures;
  std::vector<Chart> charts;
  std::vector<Table> tables;
};

struct Document {
  struct Finding {
    std::string clock;
    LeaseVerdict verdict;

    [[nodiscard]] Colour colour() const {
      return !verdict.good ? kGrey : *verdict.good ? kGreen : kRed;
    }
  };
  std::vector<Finding> findings;
  std::vector<Section> sections;  // the last ones are those of the findings
  std::vector<std::string> method;
};

// document.cpp
[[nodiscard]] Document compose_report(std::span<const Assessment> clocks);

// clock_charts.cpp
[[nodiscard]] std::vector<Chart> charts_of(const Assessment& clock);
[[nodiscard]] std::vector<Chart> charts_comparing(std::span<const Assessment> clocks,
                                                  std::span<const std::string> names);
[[nodiscard]] Chart chart_of_noise(const std::vector<Deviations>& deviations, const NoiseFit& fit,
                                   const std::string& title);

// One page without scripts or other files. html.cpp
[[nodiscard]] std::string write_html(const Document& document);
[[nodiscard]] std::string write_svg(const Chart& chart);
// The findings and the first section. png.cpp
[[nodiscard]] Result<std::string> write_png(const Document& document, const std::string& font_path);

}  // namespace driftlock::cli
