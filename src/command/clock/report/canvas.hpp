// Canvas: smooth lines and text on a white picture that grows downward as it is drawn on. Glyphs
// and PNG are stb's. One thread. Invariant: drawing is clipped to the picture.
#pragma once

#include <stb_truetype.h>

#include "src/base/result.hpp"
#include "src/command/clock/report/chart.hpp"

namespace driftlock::cli {

struct Pen {
  std::uint32_t colour = 0;  // 0xRRGGBB
  double size = 1.0;         // line width or text height
};

class Canvas {
 public:
  explicit Canvas(int width) : width_(width) {}
  Canvas(const Canvas&) = delete;
  Canvas& operator=(const Canvas&) = delete;

  // Call before drawing text. An empty path selects DejaVu Sans from the usual directories.
  [[nodiscard]] Status load_font(const std::string& path);

  void line(Point from, Point to, Pen pen);
  // `at`: where its baseline begins.
  void text(Point at, std::string_view words, Pen pen);
  [[nodiscard]] double width_of(std::string_view words, Pen pen) const;

  [[nodiscard]] std::string png(int height);

 private:
  void blend(int x, int y, std::uint32_t colour, double cover);
  [[nodiscard]] double advance(int code, Pen pen) const;

  int width_;
  std::vector<unsigned char> pixels_;  // RGB
  std::string font_bytes_;
  stbtt_fontinfo font_{};  // points into the font's bytes
};

}  // namespace driftlock::cli
