// Notes: what a member has to say in the log, and what keeps it out of the cluster.
#pragma once

#include <deque>
#include <string>
#include <utility>

namespace driftlock::cluster {

struct Note {
  std::string text;
  bool trouble = false;
};

class Notes {
 public:
  void add(std::string text, bool trouble = false) { notes_.push_back({std::move(text), trouble}); }
  // A reason is logged once, however often it is given.
  void kept_out(const std::string& why, bool trouble) {
    if (std::exchange(why_out_, why) != why) add(why, trouble);
  }
  void joined() { why_out_.clear(); }

  // Reports a failed request to the coordinator. Only a change is logged.
  void unanswered(const std::string& why) {
    if (is_answered()) add("the coordinator does not answer: " + why, true);
    why_unanswered_ = why.empty() ? "no answer" : why;
  }
  void answered() {
    if (!std::exchange(why_unanswered_, {}).empty()) add("the coordinator answers again");
  }

  [[nodiscard]] bool is_answered() const { return why_unanswered_.empty(); }
  [[nodiscard]] const std::string& trouble() const {
    return why_out_.empty() ? why_unanswered_ : why_out_;
  }
  [[nodiscard]] bool next(Note& note) {
    if (notes_.empty()) return false;
    note = std::move(notes_.front());
    notes_.pop_front();
    return true;
  }

 private:
  std::deque<Note> notes_;
  std::string why_out_;
  std::string why_unanswered_;
};

}  // namespace driftlock::cluster
