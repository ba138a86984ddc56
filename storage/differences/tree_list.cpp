#include "storage/differences/tree_list.hpp"

#include "storage/disk/descriptor.hpp"

#include <fstream>
#include <random>

namespace muster::storage {

namespace {

constexpr std::string_view list_format = "muster tree list 1";
using listed_files = std::map<std::string, listed_file>;

std::uint64_t random_number() {
  std::random_device source;
  return std::uint64_t{source()} << 32 | source();
}

std::string this_boot() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id;
}

void write_listed(frame_writer& to, const listed_files& all) {
  to.number(all.size());
  for (const auto& [name, one] : all) {
    write_metadata(to.text(name), one.facts);
    to.number(one.stamp.inode).number(one.stamp.changed_ns).text(one.first_name);
    to.number(one.is_final ? 1 : 0).number(one.block_bytes).number(one.blocks.size());
    std::uint64_t last = 0;
    for (const auto& block : one.blocks) {
      to.number(block.number - last).number(block.digest);
      last = block.number;
    }
    write_listed(to, one.within);
  }
}

bool read_listed(frame_reader& from, listed_files& all, bool with_stamps, std::size_t depth) {
  if (depth > directory_depth_max + 2) return false;
  for (auto left = from.number(); left != 0 && from.is_good(); --left) {
    auto& one = all.try_emplace(all.end(), std::string(from.text()))->second;
    one.facts = read_metadata(from);
    const file_stamp stamp{from.number(), from.number()};
    if (with_stamps) one.stamp = stamp;
    one.first_name = from.text();
    one.is_final = from.number() != 0;
    one.block_bytes = from.number();
    std::uint64_t last = 0;
    for (auto blocks = from.number(); blocks != 0 && from.is_good(); --blocks) {
      last += from.number();
      one.blocks.push_back({last, from.number()});
    }
    if (!read_listed(from, one.within, with_stamps, depth + 1)) return false;
  }
  return from.is_good();
}

}  // namespace

std::string new_list_id() { return std::to_string(random_number()); }

tree_list new_list() { return {new_list_id(), "", random_number(), {}}; }

bool write_list(const byte_sink& to, const tree_list& list, list_audience whom) {
  frame_writer out(to);
  out.text(list_format).text(list.mark).flush();
  out.text(list.about)
      .number(list.seed)
      .text(whom == list_audience::this_server ? this_boot() : "");
  write_listed(out, list.trees);
  return out.end();
}

result<tree_list> load_list(const std::string& path) {
  const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd < 0) return fail(errc::not_found, "there is no list of files in " + path);
  frame_reader in(file.fd);
  if (in.text() == list_format) {
    tree_list list{std::string(in.text()), std::string(in.text()), in.number(), {}};
    const std::string boot(in.text());
    if (read_listed(in, list.trees, !boot.empty() && boot == this_boot(), 0) && !in.has_more() &&
        in.is_good())
      return list;
  }
  return fail(errc::corrupt, "the list of files in " + path + " is damaged");
}

std::string id_of_list(const std::string& path) {
  const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  frame_reader in(file.fd);
  return in.text() == list_format ? std::string(in.text()) : std::string{};
}

}  // namespace muster::storage
