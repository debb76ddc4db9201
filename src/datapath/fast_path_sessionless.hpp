// FastPath: datagrams that belong to no session, which are opens and agents' reports. A part of
// fast_path_impl.hpp.
#pragma once

#include "src/datapath/fast_path.hpp"
#include "src/lock/run_report.hpp"

namespace driftlock {

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::serve_open(const Datagram& datagram, const RequestContext& context) {
  wire::Header& header = wire::overlay<wire::Header>(datagram.payload);
  const std::uint64_t client_id = header.session_id;
  const SecretKey& key =
      *engine_.keyring().find_signer(client_id, {datagram.payload, datagram.length});
  const auto answer = [&](std::size_t op, const wire::OpenReply& reply) {
    counters_
        .operations[static_cast<std::size_t>(wire::Op::kOpen)]
                   [static_cast<std::size_t>(reply.status)]
        .add();
    wire::store(wire::record(datagram.payload, op), reply);
  };
  const auto request = wire::load<wire::OpenRequest>(wire::record(datagram.payload, 0));
  const wire::OpenReply opened = engine_.open(client_id, key, request, context);
  answer(0, opened);
  const bool has_map = (opened.features & wire::kMapsAtOpen) != 0 && serve_first_map(datagram);
  for (std::size_t op = 1; !has_map && op < header.op_count; ++op) {
    std::uint8_t* record = wire::record(datagram.payload, op);
    wire::OpenReply refusal;
    refusal.op = static_cast<wire::Op>(*record);
    refusal.status = wire::Status::kBadRequest;
    if (op == 1 && refusal.op == wire::Op::kAcquire && wire::takes_acquire(request, opened)) {
      serve_first_acquire(record, opened.session_id, context);
    } else if (opened.status == wire::Status::kOk || (request.flags & wire::kWithPass) == 0) {
      answer(op, refusal);
    } else {
      wire::store(record, refusal);  // no fault of the client's: it is not counted
    }
  }
  header.kind = wire::Kind::kReply;
  finish(datagram, key, false, context.received);
}

// False if the rest of the datagram is not one request for the slot map.
template <Port P, Clock C, Observer O>
bool FastPath<P, C, O>::serve_first_map(const Datagram& datagram) {
  const std::size_t records = wire::view<wire::Header>(datagram.payload).op_count;
  if (records < 2) return false;
  std::uint8_t* record = wire::record(datagram.payload, 1);
  const auto request = wire::load<wire::SlotMapRequest>(record);
  if (request.op != wire::Op::kSlotMap || request.more_count != records - 2) return false;
  std::array<wire::More, wire::kOpsMax> more{};
  const wire::SlotMapReply reply = engine_.first_map(request, {more.data(), request.more_count});
  wire::store(record, reply);
  for (std::size_t i = 0; i < request.more_count; ++i)
    wire::store(wire::record(datagram.payload, 2 + i), more[i]);
  return true;
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::serve_first_acquire(std::uint8_t* record, std::uint64_t session_id,
                                            const RequestContext& context) {
  const std::uint32_t index = engine_.sessions().find(session_id);
  const Session& session = engine_.sessions().at(index);
  const auto request = wire::load<wire::Request>(record);
  const std::uint64_t key_hash = engine_.prefetch(index, request);
  wire::Reply& reply = wire::overlay<wire::Reply>(record);
  engine_.handle(index, request, key_hash, context, reply);
  counters_
      .operations[static_cast<std::size_t>(wire::Op::kAcquire)]
                 [static_cast<std::size_t>(reply.status)]
      .add();
  if constexpr (Tracer<O>) observer_.trace(session, request.key_bytes(), reply);
  observe(session, index, key_hash, reply, context);
}

template <Port P, Clock C, Observer O>
[[gnu::noinline]] void FastPath<P, C, O>::serve_witness(std::size_t index,
                                                        const RequestContext& context) {
  const Datagram& datagram = burst_[index];
  wire::Header& header = wire::overlay<wire::Header>(datagram.payload);
  auto record = wire::load<wire::WitnessRecord>(wire::record(datagram.payload, 0));
  const std::optional<SecretKey> key = engine_.keyring().verify_witness(
      header.session_id, record.client_life, {datagram.payload, datagram.length});
  if (!key) {
    pending_[index].reject = wire::Reject::kBadMac;
    return reject(index);
  }
  const std::uint32_t session = engine_.witness(header.session_id, record, context.now);
  record.session_id = session == kNil ? 0 : engine_.sessions().at(session).id;
  if (session != kNil) {
    const auto path = wire::load<PathSigns>(record.path.data());
    observer_.observe_path({.session_index = session,
                            .session_id = record.session_id,
                            .requests = path.requests,
                            .replies = std::min(path.replies, path.requests),
                            .p99_ns = path.p99_us * kMicrosecond,
                            .host = wire::load<HostSigns>(record.host.data()),
                            .host_ms = record.time_ms});
  }
  if constexpr (RunObserver<O>) {
    if (record.fate != wire::Fate::kAlive || record.has_failed != 0) {
      observer_.observe_run(RunReport::of_failure(record.client_life));
    } else if (session != kNil) {
      observer_.observe_run(
          run_report(engine_, session, wire::usage_in_report(datagram.payload), context.now));
    }
  }
  counters_.operations[static_cast<std::size_t>(wire::Op::kWitness)][0].add();
  counters_.datagrams_answered.add();
  wire::store(wire::record(datagram.payload, 0), record);
  header.kind = wire::Kind::kReply;
  finish(datagram, *key, false, context.received);
}

}  // namespace driftlock
