#pragma once
#include "actors/vaults/calls.hpp"
#include "http/legacy/url_fields.hpp"

namespace muster::http {

/// Copies a call to or from the parameter `work`, a JSON object of strings.
void describe_vault_work(url_fields& url, workflows::calls::save_to_vault& r);
void describe_vault_work(url_fields& url, workflows::calls::check_backup& r);
void describe_vault_work(url_fields& url, workflows::calls::restore_from_vault& r);
void describe_vault_work(url_fields& url, workflows::calls::cancel_vault_work& r);

}  // namespace muster::http
