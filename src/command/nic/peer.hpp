// The peer of `driftlock accept-nic`: a second `driftlock`, on this machine or on another. It reads
// its order from the standard input, so that no command line shows the key.
#pragma once

#include <string>

#include "src/command/nic/trial.hpp"
#include "src/command/signals.hpp"
#include "src/wire/endpoint.hpp"

namespace driftlock::cli {

// An Error unless this machine's datagrams to `node` leave by `interface`.
[[nodiscard]] Status check_second_port(const std::string& interface, const Endpoint& node);

// `launcher` is a shell command that runs its arguments at the peer, such as "ssh host". If it is
// empty, the peer is a child of this program. A signal that ends the program ends the peer too.
[[nodiscard]] Result<TrialFigures> ask_peer(const std::string& launcher, const TrialOrder& order,
                                            const Signals& signals);

// The peer's side of ask_peer(). Returns the exit code.
[[nodiscard]] int act_as_peer();

}  // namespace driftlock::cli
