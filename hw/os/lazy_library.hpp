// LazyLibrary: a shared library that is loaded when it is first needed. libcurl and GnuTLS bring
// thirty others with them, and loading those takes longer than all of `driftlock run`. Any thread.
#pragma once

#include <dlfcn.h>

#include "src/base/assert.hpp"

namespace driftlock {

class LazyLibrary {
 public:
  // The library stays loaded until the process ends.
  explicit LazyLibrary(const char* soname) : handle_(dlopen(soname, RTLD_LAZY)) {}

  [[nodiscard]] bool is_loaded() const { return handle_ != nullptr; }
  // Requires is_loaded(), and a symbol that every version with this SONAME has.
  template <typename Pointer>
  [[nodiscard]] Pointer find(const char* name) const {
    void* const symbol = is_loaded() ? dlsym(handle_, name) : nullptr;
    DRIFTLOCK_ASSERT(symbol != nullptr);
    return reinterpret_cast<Pointer>(symbol);
  }

 private:
  void* const handle_;
};

}  // namespace driftlock

// Declares a pointer to the symbol, under its name, in a class that derives from LazyLibrary.
#define DRIFTLOCK_LAZY_SYMBOL(name) decltype(&::name) const name = find<decltype(&::name)>(#name)
