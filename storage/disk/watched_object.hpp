#pragma once
#include <memory>
#include <utility>

namespace muster::storage {

/// A shared object whose complete destruction other threads can wait for. A `weak_ptr` to the
/// object itself is not enough: it expires before the destructor has closed the object's files.
template <class T>
struct watched_object {
  std::shared_ptr<T> object;
  std::weak_ptr<const void> life;  ///< expires after the object's destructor has returned
};

template <class T>
watched_object<T> share_watched(std::unique_ptr<T> object) {
  auto token = std::make_shared<char>();
  std::weak_ptr<const void> life = token;
  auto destroy = [token = std::move(token)](T* last) mutable {
    std::default_delete<T>()(last);
    token.reset();
  };
  return {std::shared_ptr<T>(object.release(), std::move(destroy)), std::move(life)};
}

}  // namespace muster::storage
