// The program of ../workers.py for C++.
#include <unistd.h>

#include <driftlock.hpp>
#include <iostream>
#include <sstream>
#include <tuple>

namespace {

using std::chrono::milliseconds;

struct Command {
  std::string verb, who, text;
  std::array<int, 4> numbers{};
  driftlock::connection service;

  [[nodiscard]] milliseconds time(std::size_t index) const { return milliseconds(numbers[index]); }
  void say(const char* word) const { dprintf(STDOUT_FILENO, "%s %s\n", who.c_str(), word); }
};

void close_client(const Command& command) {
  command.service.close();
  command.say("closed");
}

void abandon(const Command& command) {
  command.service.abandon();
  command.say("closed");
}

void work(const Command& command, const driftlock::held_lock& lock) {
  command.say("begin");
  if (command.numbers[3] != 0) close_client(command);
  while (lock.held()) std::this_thread::sleep_for(milliseconds(20));
  command.say("told");
  std::this_thread::sleep_for(command.time(0));
  command.say("end");
}

void lead(const Command& command) {
  std::ignore =
      command.service.lead(command.text, {.hold_max = command.time(2), .grace = command.time(1)},
                           std::bind_front(work, command));
  command.say("over");
}

void hold(const Command& command) {
  std::error_code error;
  if (const auto lock = command.service.lock(command.text, {}, error)) work(command, lock);
  command.say("over");
}

driftlock::connection open_client(const Command& command) {
  driftlock::connect_options options{.server = command.text == "-" ? "" : command.text,
                                     .term = command.time(0),
                                     .timeout = command.time(1),
                                     .resume_within = command.time(2)};
  if (const char* file = std::getenv("CODE_KEY_FILE")) options.key_file = file;
  if (const char* id = std::getenv("CODE_CLIENT_ID")) options.client_id = std::stoul(id);
  if (const char* id = std::getenv("CODE_NAMESPACE")) options.namespace_id = std::stoi(id);
  std::error_code error;
  driftlock::connection service = driftlock::connect(options, error);
  if (error) std::cerr << driftlock_last_error() << '\n';
  command.say(error ? "refused" : "opened");
  return service;
}

void compute(const Command& command) {
  using Clock = std::chrono::steady_clock;
  for (const auto end = Clock::now() + command.time(0); Clock::now() < end;) {
  }
  command.say("idle");
}

}  // namespace

int main() {
  const std::map<std::string, void (*)(const Command&)> calls{
      {"lead", lead}, {"hold", hold}, {"close", close_client}, {"abandon", abandon}};
  std::map<std::string, driftlock::connection> services;
  for (std::string line; std::getline(std::cin, line);) {
    Command command;
    std::istringstream words(line);
    words >> command.verb >> command.who >> command.text;
    for (int& number : command.numbers) words >> number;
    command.service = services[command.who];
    if (command.verb == "open") {
      services[command.who] = open_client(command);
    } else if (command.verb == "wait") {
      command.service.async_lock(command.text,
                                 {.wait = command.time(0), .hold_min = command.time(1)},
                                 [command](std::error_code error, driftlock::held_lock) {
                                   command.say(error ? "over" : "granted");
                                 });
    } else if (command.verb == "busy") {
      for (int i = 0; i < 2; ++i) std::thread(compute, command).detach();
    } else {
      std::thread(calls.at(command.verb), command).detach();
    }
  }
}
