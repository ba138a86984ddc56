#pragma once
#include "schemas/state_view.hpp"

/// DIR/images and DIR/backups of a member can lie in a custom volume of it, as
/// storage.images_volume and storage.backups_volume say: then they are links there.
namespace muster::volumes {

/// Moves them to where they are wanted, with all that they hold. Cut short they are where they were
/// or where they are wanted, and whole; this can be repeated. Blocks.
status settle_server_folders(const state_view& s, member_id self, const std::string& data_dir);

}  // namespace muster::volumes
