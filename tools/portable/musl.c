// The distribution's static libraries call these checked functions of glibc, which musl lacks.
#define _DEFAULT_SOURCE
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void* __memcpy_chk(void* to, const void* from, size_t bytes, size_t room) {
  if (bytes > room) abort();
  return memcpy(to, from, bytes);
}

void __explicit_bzero_chk(void* secret, size_t bytes, size_t room) {
  if (bytes > room) abort();
  explicit_bzero(secret, bytes);
}

int __printf_chk(int level, const char* format, ...) {
  (void)level;
  va_list arguments;
  va_start(arguments, format);
  const int written = vprintf(format, arguments);
  va_end(arguments);
  return written;
}
