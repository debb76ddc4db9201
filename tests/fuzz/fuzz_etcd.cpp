// Fuzz target: what an etcd server may say. Whatever it is, it is an answer, or a trouble with a
// name; nothing is thrown.
#include <cstdint>
#include <string>

#include "src/base/assert.hpp"
#include "src/node/etcd/etcd_grpc.hpp"
#include "src/node/etcd/etcd_space.hpp"

using namespace driftlock;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string body(data, data + size);
  cluster::CoordinatorRequest request;
  request.id = 7;
  request.then = {"/driftlock/main/"};
  const cluster::CoordinatorAnswer answer = etcd_grpc::answer(request, body);
  DRIFTLOCK_ASSERT(answer.id == request.id && answer.reached == answer.trouble.empty());
  cluster::CoordinatorAnswer seen;
  std::string stream = body;
  while (const auto frame = etcd_grpc::take_frame(stream))
    static_cast<void>(etcd_grpc::watched(*frame, seen));
  static_cast<void>(etcd_grpc::token(body));
  DRIFTLOCK_ASSERT(EtcdSpace::from_metrics(body).percent() >= 0);
  return 0;
}
