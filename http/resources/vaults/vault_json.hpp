#pragma once
#include "actors/workflows/vaults/restic.hpp"
#include "http/resources/metrics/metric_page.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

/// Renders the status of vaults. docs/reference/api.md has the fields.
namespace muster::http {

/// Writes a vault without its secrets, and leaves the JSON object open.
void begin_vault(json_writer& w, const state_view& s, const vault& v);
/// Writes what the vault saves, and the outstanding steps of restores.
void write_vault_notes(json_writer& w, const state_view& s, const vault& v);
/// Writes the backups of a repository, each with its origin.
void write_vault_backups(json_writer& w, const state_view& s,
                         const std::vector<workflows::saved_backup>& all);
/// Describes the vaults that are paused or have not run for long. No warning reports these.
std::vector<std::string> idle_vaults(const state_view& s);
void write_vault_metrics(metric_page& page, const state_view& s);

}  // namespace muster::http
