// The studies' tables, as spreadsheets save them.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include "tools/eval/csv.hpp"

namespace driftlock::eval {
namespace eval_tables_test {

Result<Cells> cells_of(std::string_view text) {
  const int file = memfd_create("table", 0);
  EXPECT_EQ(write(file, text.data(), text.size()), std::ssize(text));
  Result<Cells> cells = read_cells("/proc/self/fd/" + std::to_string(file));
  close(file);
  return cells;
}

TEST(Tables, EveryWayOfSavingGivesTheSameCells) {
  const Cells right{{"load", "label"}, {{"1250.5", "0"}, {"-0.25", "1"}}};
  for (const char* text :
       {"load;label\r\n1.250,5;0\r\n-0,25;1\r\n", "Week 12,\n,\nload,label\n1250.5,0\n-0.25,1\n",
        "load,label,\n\"1,250.5\",0,\n(0.25),1,\n"}) {
    const Cells cells = cells_of(text).value();
    EXPECT_EQ(cells.names, right.names) << text;
    EXPECT_EQ(cells.rows, right.rows) << text;
  }
}

TEST(Tables, NumbersThatReadInTwoWaysAreRefused) {
  EXPECT_NE(cells_of("load;label\n1,250;0\n2,500;1\n").error().message.find("1,250"),
            std::string::npos);
  EXPECT_FALSE(cells_of("load;label\n1,5;0\n2.5;1\n").ok());
}

}  // namespace eval_tables_test
}  // namespace driftlock::eval
