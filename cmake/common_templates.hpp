#pragma once
#include "schemas/commands.hpp"
#include "schemas/state_view.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

/// Uses the templates that most sources use, so that the compiler instantiates them once, in the
/// precompiled header. Nothing calls these functions, and no source includes this file.
namespace muster::precompiled {

template <class T>
void copy_and_move(T& value) {
  T copy = value;
  T moved = std::move(copy);
  copy = moved;
  value = std::move(moved);
}

template <class T>
void use_value(T value) {
  std::vector<T> list{value};
  list.push_back(value);
  list.push_back(T{});
  list.insert(list.end(), list.begin(), list.end());
  list.reserve(list.empty() ? list.size() : 0);
  for (T& element : list) element = list.front();
  for (const T& element : std::as_const(list)) value = element;
  std::optional<T> optional = value;
  optional = optional.value_or(*optional);
  result<T> one = T{};
  result<std::vector<T>> many = fail(errc::refused, one.error().detail);
  *one = many->back();
  copy_and_move(optional);
  copy_and_move(one);
  copy_and_move(many);
}

template <class Key>
void use_key(const Key& key) {
  use_value(key);
  std::set<Key> set{key};
  set.insert(key);
  set.insert(Key{});
  if (set.contains(key)) set.erase(key);
  std::map<Key, std::string> map{{key, ""}};
  map[key] = map[Key{}] + std::as_const(map).at(key);
  if (map.contains(key) || map.find(key) == map.end()) map.erase(key);
  copy_and_move(set);
  copy_and_move(map);
}

template <class Record>
void use_record(const state_view& state) {
  use_value(state.by_name<Record>({}, "").value_or(state.all<Record>().front()));
}

inline void use_common_templates(const state_view& state) {
  use_key(std::string());
  use_key(member_id{});
  use_key(object_id{});
  use_value(unit{});
  use_value(std::uint64_t{});
  use_value(int{});
  use_value(string_map{});
  use_value(row_key{});
  use_record<instance>(state);
  use_record<member>(state);
  use_record<project>(state);
  use_record<storage_pool>(state);
  use_record<volume>(state);
  use_record<network>(state);
  use_record<image>(state);
  use_record<profile>(state);
  use_value(state.only<cluster>().value_or(cluster{}));
  use_value(state.only<server_config>().value_or(server_config{}));
}

}  // namespace muster::precompiled
