// The C++ interface, and a resource that checks tokens.
// In this tree: build/docs/examples/guard 127.0.0.1:4780 client.key demo
#include <cstdio>
#include <driftlock.hpp>

// It refuses a token below the highest that it has seen.
class Resource {
 public:
  const char* write(std::uint64_t token) {
    if (token < highest_) return "refused";
    highest_ = token;
    return "admitted";
  }

 private:
  std::uint64_t highest_ = 0;
};

int main(int argc, char** argv) try {
  if (argc != 4) {
    std::fprintf(stderr, "usage: %s SERVER KEY_FILE KEY\n", argv[0]);
    return 2;
  }
  const auto service = driftlock::connect(argv[1], argv[2]);
  Resource resource;
  std::uint64_t older = 0;
  for (int round = 0; round < 2; ++round) {
    const auto lock = service.lock(argv[3], {.wait = std::chrono::seconds(10)});
    std::printf("token %ju: %s\n", lock.token(), resource.write(lock.token()));
    if (round == 0) older = lock.token();
  }
  std::printf("token %ju again: %s\n", older, resource.write(older));
} catch (const std::system_error& error) {
  std::fprintf(stderr, "%s\n", error.what());
  return 1;
}
