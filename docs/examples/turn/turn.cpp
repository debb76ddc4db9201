// Waits for a lock, prints its token, and holds it until a line is typed.
#include <driftlock.hpp>
#include <iostream>

int main() {
  driftlock::mutex turn(driftlock::connect(), "turn");
  const std::scoped_lock held(turn);
  std::cout << "token " << turn.token() << '\n' << std::flush;
  std::cin.get();
}
