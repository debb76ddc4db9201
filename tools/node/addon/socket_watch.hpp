// Lets the event loop receive a session's answers by itself. For the loop's thread alone.
#pragma once

#include <cstdlib>
#include <functional>
#include <memory>
#include <utility>

#include "node_api.hpp"

namespace driftlock::addon {

// It frees itself some time after close(), or when the environment ends. It never keeps the process
// alive.
class SocketWatch {
 public:
  SocketWatch(napi_env env, int descriptor, std::function<void()> on_readable)
      : on_readable_(std::move(on_readable)) {
    uv_loop_t* loop = nullptr;
    napi_get_uv_event_loop(env, &loop);
    uv_poll_init(loop, handle_.get(), descriptor);
    uv_handle_set_data(handle_.get(), this);
    uv_unref(handle_.get());
    uv_poll_start(handle_.get(), kUvReadable,
                  [](uv_handle_t* handle, int, int) { of(handle)->on_readable_(); });
    napi_add_async_cleanup_hook(
        env,
        [](napi_async_cleanup_hook_handle, void* self) {
          static_cast<SocketWatch*>(self)->close();
        },
        this, &hook_);
  }

  void close() {
    if (std::exchange(is_closing_, true)) return;
    uv_close(handle_.get(), [](uv_handle_t* handle) { delete of(handle); });
  }

 private:
  ~SocketWatch() { napi_remove_async_cleanup_hook(hook_); }
  static SocketWatch* of(uv_handle_t* handle) {
    return static_cast<SocketWatch*>(uv_handle_get_data(handle));
  }

  const std::unique_ptr<uv_handle_t, void (*)(void*)> handle_{
      static_cast<uv_handle_t*>(std::malloc(uv_handle_size(kUvPoll))), std::free};
  const std::function<void()> on_readable_;
  napi_async_cleanup_hook_handle hook_ = nullptr;
  bool is_closing_ = false;
};

}  // namespace driftlock::addon
