// BlockCache: memory for node-based containers that grow and shrink all the time. A freed block is
// kept for the next allocation of its size, so a steady load does not call the allocator. The
// standard's pool resource searches its chunks behind a virtual call; this takes the head of a
// list. One thread at a time; it outlives its containers.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <new>
#include <unordered_map>
#include <utility>

#include "src/base/prefetch.hpp"

namespace driftlock {

class BlockCache {
 public:
  BlockCache() = default;
  BlockCache(const BlockCache&) = delete;
  BlockCache& operator=(const BlockCache&) = delete;
  ~BlockCache() {
    for (Block* block : free_) {
      while (block != nullptr) ::operator delete(std::exchange(block, block->next));
    }
  }

  [[nodiscard]] void* allocate(std::size_t bytes) {
    if (bytes >= kSizes * kStep) return ::operator new(bytes);
    Block*& head = free_[bytes / kStep];
    if (head == nullptr) return ::operator new((bytes / kStep + 1) * kStep);
    --kept_;
    if (head->next != nullptr) prefetch(head->next, bytes);
    return std::exchange(head, head->next);
  }
  void deallocate(void* block, std::size_t bytes) {
    if (bytes >= kSizes * kStep || kept_ == kKeptMax) return ::operator delete(block);
    ++kept_;
    Block*& head = free_[bytes / kStep];
    head = new (block) Block{head};
  }

 private:
  struct Block {
    Block* next;
  };
  static constexpr std::size_t kStep = 64;  // bytes from one size to the next
  static constexpr std::size_t kSizes = 16;
  static constexpr std::size_t kKeptMax = 4096;  // blocks: a burst does not keep its memory

  std::array<Block*, kSizes> free_{};
  std::size_t kept_ = 0;
};

template <typename T>
class CacheAllocator {
 public:
  using value_type = T;

  explicit CacheAllocator(BlockCache& cache) : cache_(&cache) {}
  template <typename Other>
  CacheAllocator(const CacheAllocator<Other>& other) : cache_(&other.cache()) {}

  [[nodiscard]] T* allocate(std::size_t count) {
    static_assert(alignof(T) <= __STDCPP_DEFAULT_NEW_ALIGNMENT__);
    return static_cast<T*>(cache_->allocate(bytes_of(count)));
  }
  void deallocate(T* block, std::size_t count) {
    cache_->deallocate(static_cast<void*>(block), bytes_of(count));
  }

  [[nodiscard]] BlockCache& cache() const { return *cache_; }
  friend bool operator==(const CacheAllocator&, const CacheAllocator&) = default;

 private:
  static std::size_t bytes_of(std::size_t count) { return count * sizeof(std::array<T, 1>); }

  BlockCache* cache_;
};

template <typename T>
class CachedList : public std::list<T, CacheAllocator<T>> {
 public:
  explicit CachedList(BlockCache& cache) : CachedList::list(CacheAllocator<T>(cache)) {}
};

template <typename Key, typename Value, typename Hash = std::hash<Key>,
          typename Allocator = CacheAllocator<std::pair<const Key, Value>>>
class CachedMap : public std::unordered_map<Key, Value, Hash, std::equal_to<>, Allocator> {
 public:
  explicit CachedMap(BlockCache& cache) : CachedMap::unordered_map(Allocator(cache)) {}
};

template <typename Key, typename Value,
          typename Allocator = CacheAllocator<std::pair<const Key, Value>>>
class CachedOrderedMap : public std::map<Key, Value, std::less<>, Allocator> {
 public:
  explicit CachedOrderedMap(BlockCache& cache) : CachedOrderedMap::map(Allocator(cache)) {}
};

}  // namespace driftlock
