// The part of Node-API, version 8, and of libuv 1 that the addon uses. Both are binary stable, so
// one addon loads in every release of Node.js, and its build needs no headers of Node.js. Functions
// return 0 on success.
#pragma once

#include <cstddef>
#include <cstdint>

extern "C" {

using napi_env = struct napi_env__*;
using napi_value = struct napi_value__*;
using napi_callback_info = struct napi_callback_info__*;
using napi_threadsafe_function = struct napi_threadsafe_function__*;
using napi_ref = struct napi_ref__*;
using napi_handle_scope = struct napi_handle_scope__*;
using napi_async_cleanup_hook_handle = struct napi_async_cleanup_hook_handle__*;
using napi_callback = napi_value (*)(napi_env, napi_callback_info);
using napi_finalize = void (*)(napi_env, void* data, void* hint);
using napi_threadsafe_function_call_js = void (*)(napi_env, napi_value function, void* context,
                                                  void* data);

int napi_get_cb_info(napi_env, napi_callback_info, std::size_t* count, napi_value* arguments,
                     napi_value* self, void** data);
int napi_get_value_double(napi_env, napi_value, double*);
int napi_get_value_bigint_uint64(napi_env, napi_value, std::uint64_t*, bool* is_lossless);
int napi_get_value_string_utf8(napi_env, napi_value, char*, std::size_t room, std::size_t* length);
int napi_get_value_external(napi_env, napi_value, void**);
int napi_get_buffer_info(napi_env, napi_value, void** data, std::size_t* length);

int napi_get_undefined(napi_env, napi_value*);
int napi_get_boolean(napi_env, bool, napi_value*);
int napi_create_double(napi_env, double, napi_value*);
int napi_create_bigint_uint64(napi_env, std::uint64_t, napi_value*);
int napi_create_string_utf8(napi_env, const char*, std::size_t length, napi_value*);
int napi_create_buffer_copy(napi_env, std::size_t length, const void*, void** copy, napi_value*);
int napi_create_external(napi_env, void* data, napi_finalize, void* hint, napi_value*);
int napi_create_object(napi_env, napi_value*);
int napi_create_array(napi_env, napi_value*);
int napi_create_function(napi_env, const char* name, std::size_t length, napi_callback, void* data,
                         napi_value*);
int napi_set_named_property(napi_env, napi_value object, const char* name, napi_value);
int napi_set_element(napi_env, napi_value array, std::uint32_t index, napi_value);

int napi_call_function(napi_env, napi_value self, napi_value function, std::size_t count,
                       const napi_value* arguments, napi_value* result);
int napi_make_callback(napi_env, void* context, napi_value self, napi_value function,
                       std::size_t count, const napi_value* arguments, napi_value* result);
int napi_create_reference(napi_env, napi_value, std::uint32_t count, napi_ref*);
int napi_get_reference_value(napi_env, napi_ref, napi_value*);
int napi_open_handle_scope(napi_env, napi_handle_scope*);
int napi_close_handle_scope(napi_env, napi_handle_scope);
int napi_throw_error(napi_env, const char* code, const char* message);
int napi_set_instance_data(napi_env, void* data, napi_finalize, void* hint);
int napi_get_instance_data(napi_env, void** data);
int napi_add_env_cleanup_hook(napi_env, void (*hook)(void*), void* data);
int napi_add_async_cleanup_hook(napi_env, void (*hook)(napi_async_cleanup_hook_handle, void*),
                                void* data, napi_async_cleanup_hook_handle*);
int napi_remove_async_cleanup_hook(napi_async_cleanup_hook_handle);

int napi_create_threadsafe_function(napi_env, napi_value function, napi_value resource,
                                    napi_value resource_name, std::size_t queue_max,
                                    std::size_t threads, void* finalize_data, napi_finalize,
                                    void* context, napi_threadsafe_function_call_js,
                                    napi_threadsafe_function*);
int napi_call_threadsafe_function(napi_threadsafe_function, void* data, int is_blocking);
int napi_ref_threadsafe_function(napi_env, napi_threadsafe_function);
int napi_unref_threadsafe_function(napi_env, napi_threadsafe_function);

using uv_loop_t = struct uv_loop_s;
using uv_handle_t = struct uv_handle_s;
inline constexpr int kUvPoll = 8;  // a type of handle
inline constexpr int kUvReadable = 1;

int napi_get_uv_event_loop(napi_env, uv_loop_t**);
std::size_t uv_handle_size(int type);
void* uv_handle_get_data(const uv_handle_t*);
void uv_handle_set_data(uv_handle_t*, void* data);
int uv_poll_init(uv_loop_t*, uv_handle_t*, int descriptor);
int uv_poll_start(uv_handle_t*, int events, void (*ready)(uv_handle_t*, int status, int events));
void uv_unref(uv_handle_t*);
void uv_close(uv_handle_t*, void (*closed)(uv_handle_t*));

}  // extern "C"
