#include "src/node/etcd/etcd_grpc.hpp"

#include <algorithm>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <vector>

namespace driftlock::etcd_grpc {
namespace {

using cluster::CoordinatorAnswer;
using protozero::pbf_reader;
using protozero::pbf_wire_type;
using protozero::pbf_writer;
using Field = protozero::pbf_tag_type;

// Field numbers, by message.
constexpr Field kHeader = 1, kHeaderRevision = 3;
constexpr Field kTxnCompare = 1, kTxnSuccess = 2, kTxnFailure = 3;
constexpr Field kTxnSucceeded = 2, kTxnResponses = 3;
constexpr Field kCompareTarget = 2, kCompareKey = 3, kCompareModRevision = 6;
constexpr Field kOpRange = 1, kOpPut = 2, kOpDelete = 3;
constexpr Field kRangeLimit = 3, kRangePairs = 2;
constexpr Field kPairKey = 1, kPairModRevision = 3, kPairValue = 5;
constexpr Field kWatchCreate = 1, kWatchCanceled = 4, kWatchEvents = 11;
constexpr Field kEventDeletes = 1, kEventPair = 2;
constexpr Field kCompactRevision = 1;
constexpr Field kAuthenticateToken = 2;
constexpr int kTargetMod = 2;

constexpr std::size_t kFrameHead = 5;  // whether it is compressed, and its length, big-endian

std::string framed(const std::string& message) {
  std::string frame(1, '\0');
  for (const int shift : {24, 16, 8, 0}) frame += static_cast<char>(message.size() >> shift);
  return frame + message;
}

// Key and value, key and end of a range, name and password: fields 1 and 2 in all of them.
std::string two_texts(const std::string& first, const std::string& second) {
  std::string message;
  pbf_writer writer(message);
  writer.add_bytes(1, first);
  if (!second.empty()) writer.add_bytes(2, second);
  return message;
}

std::string key_range(const std::string& name, const cluster::CoordinatorRequest& request = {}) {
  std::string end = name.ends_with('/') ? name : "";
  if (!end.empty()) ++end.back();
  std::string message = two_texts(request.first_key_of(name), end);
  if (request.page_keys != 0) pbf_writer(message).add_int64(kRangeLimit, request.page_keys);
  return message;
}

std::string one_of(Field field, const std::string& inner) {
  std::string message;
  pbf_writer(message).add_message(field, inner);
  return message;
}

pbf_reader message_in(const std::string& frame) {
  const std::size_t head = std::min(frame.size(), kFrameHead);
  return {frame.data() + head, frame.size() - head};
}

// These throw protozero::exception.
std::int64_t number_in(pbf_reader message, Field field) {
  return message.next(field, pbf_wire_type::varint) ? message.get_int64() : 0;
}

std::string text_in(pbf_reader message, Field field) {
  return message.next(field, pbf_wire_type::length_delimited) ? message.get_bytes() : "";
}

std::vector<pbf_reader> all_in(pbf_reader message, Field field) {
  std::vector<pbf_reader> all;
  while (message.next(field, pbf_wire_type::length_delimited)) all.push_back(message.get_message());
  return all;
}

void read_pairs(const pbf_reader& message, Field field, CoordinatorAnswer& answer) {
  for (const pbf_reader& pair : all_in(message, field)) {
    answer.read.push_back(
        {text_in(pair, kPairKey), text_in(pair, kPairValue), number_in(pair, kPairModRevision)});
  }
}

std::int64_t revision_of(const pbf_reader& message) {
  const std::vector<pbf_reader> headers = all_in(message, kHeader);
  if (headers.empty()) throw protozero::end_of_buffer_exception();
  return number_in(headers.front(), kHeaderRevision);
}

}  // namespace

std::string transaction(const cluster::CoordinatorRequest& request) {
  std::string message;
  pbf_writer writer(message);
  for (const auto& expected : request.expected) {
    pbf_writer compare(writer, kTxnCompare);
    compare.add_enum(kCompareTarget, kTargetMod);
    compare.add_bytes(kCompareKey, expected.key);
    compare.add_int64(kCompareModRevision, expected.mod_revision);
  }
  for (const auto& put : request.puts)
    writer.add_message(kTxnSuccess, one_of(kOpPut, two_texts(put.key, put.value)));
  for (const auto& key : request.deletes)
    writer.add_message(kTxnSuccess, one_of(kOpDelete, two_texts(key, "")));
  for (const auto& name : request.then)
    writer.add_message(kTxnSuccess, one_of(kOpRange, key_range(name, request)));
  for (const auto& name : request.otherwise)
    writer.add_message(kTxnFailure, one_of(kOpRange, key_range(name, request)));
  return framed(message);
}

std::string watch(const std::string& prefix) {
  return framed(one_of(kWatchCreate, key_range(prefix)));
}

std::string authenticate(const std::string& user, const std::string& password) {
  return framed(two_texts(user, password));
}

std::string compact(std::int64_t revision) {
  std::string message;
  pbf_writer(message).add_int64(kCompactRevision, revision);
  return framed(message);
}

std::optional<std::string> take_frame(std::string& stream) {
  if (stream.size() < kFrameHead) return std::nullopt;
  std::size_t length = 0;
  for (std::size_t i = 1; i < kFrameHead; ++i)
    length = length << 8 | static_cast<std::uint8_t>(stream[i]);
  if (stream.size() < kFrameHead + length) return std::nullopt;
  std::string frame = stream.substr(0, kFrameHead + length);
  stream.erase(0, frame.size());
  return frame;
}

CoordinatorAnswer answer(const cluster::CoordinatorRequest& request, const std::string& frame) {
  CoordinatorAnswer said;
  said.id = request.id;
  try {
    const pbf_reader message = message_in(frame);
    said.revision = revision_of(message);
    said.succeeded = number_in(message, kTxnSucceeded) != 0;
    said.read_names = said.succeeded ? request.then : request.otherwise;
    for (const pbf_reader& response : all_in(message, kTxnResponses)) {
      for (const pbf_reader& range : all_in(response, kOpRange))
        read_pairs(range, kRangePairs, said);
    }
    said.reached = true;
  } catch (const protozero::exception& error) {
    said.trouble = std::string("etcd's answer is not understood: ") + error.what();
  }
  return said;
}

bool watched(const std::string& frame, CoordinatorAnswer& answer) {
  answer = {};
  try {
    const pbf_reader message = message_in(frame);
    answer.reached = answer.succeeded = true;
    answer.revision = revision_of(message);
    for (const pbf_reader& event : all_in(message, kWatchEvents)) {
      if (number_in(event, kEventDeletes) == 0) {
        read_pairs(event, kEventPair, answer);
        continue;
      }
      for (const pbf_reader& pair : all_in(event, kEventPair))
        answer.deleted.push_back(text_in(pair, kPairKey));
    }
    return number_in(message, kWatchCanceled) == 0;
  } catch (const protozero::exception&) {
    return false;
  }
}

std::string token(const std::string& frame) {
  try {
    return text_in(message_in(frame), kAuthenticateToken);
  } catch (const protozero::exception&) {
    return "";
  }
}

}  // namespace driftlock::etcd_grpc
