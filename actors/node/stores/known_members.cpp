#include "actors/node/stores/known_members.hpp"

#include "storage/data_layout.hpp"

#include <algorithm>
#include <iomanip>
#include <sstream>

namespace muster::node {

namespace {

std::string owner_line(const storage::identity& who) {
  return who.cluster_uuid + " " + std::to_string(who.epoch_random) + " " +
         std::to_string(who.member.value) + "\n";
}

std::string member_lines(const std::vector<member>& all) {
  std::ostringstream text;
  for (const auto& m : all)
    text << m.id().value << ' ' << std::quoted(m.name) << ' ' << std::quoted(m.address) << ' '
         << std::quoted(m.fingerprint) << '\n';
  return text.str();
}

}  // namespace

known_members load_known_members(const std::string& data_dir, const storage::identity& who) {
  const auto text = storage::read_file(data_dir + paths::known_members);
  const auto owner = owner_line(who);
  if (!text || !text->starts_with(owner)) return {};
  std::istringstream fields(text->substr(owner.size()));
  known_members known;
  fields >> known.as_of.value;
  for (member m; fields >> m.head.id.value >> std::quoted(m.name) >> std::quoted(m.address) >>
                 std::quoted(m.fingerprint);)
    known.all.push_back(m);
  // The index is repeated at the end, so that a damaged file cannot outrank an intact state.
  const bool is_complete = text->ends_with("\nas of " + std::to_string(known.as_of.value) + "\n");
  return is_complete ? known : known_members{};
}

status update_known_members(const std::string& data_dir, const storage::identity& who,
                            const state_view& state, known_members& known) {
  if (state.applied() < known.as_of) return ok();
  known_members next{state.applied(), state.all<member>()};
  const auto lines = member_lines(next.all);
  if (lines == member_lines(known.all) || !std::ranges::contains(next.all, who.member, &member::id))
    return ok();
  const auto index = std::to_string(next.as_of.value) + "\n";
  MUSTER_TRY(storage::write_file_durably(data_dir + paths::known_members,
                                         owner_line(who) + index + lines + "as of " + index));
  known = std::move(next);
  return ok();
}

std::vector<member> newest_members(const state_view& state, const known_members& known) {
  return state.applied() < known.as_of ? known.all : state.all<member>();
}

}  // namespace muster::node
