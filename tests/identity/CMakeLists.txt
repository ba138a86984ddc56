# Roles, single sign-on and ACME, against Debian's glewlwyd and pebble.
muster_add_test(oidc_provider COMMAND ./get-oidc-provider ${CMAKE_SOURCE_DIR}/build/oidc-provider PROPERTIES FIXTURES_SETUP oidc_provider)
muster_server_test(identity_grants_test grants_test)
muster_server_test(identity_authorization_test authorization_test)
muster_server_test(identity_acme_test acme_test TIER ci CORE_CASES Acme.test_an_account_is_bound_externally_and_validated_on_another_port
  PROPERTIES FIXTURES_REQUIRED incus_client)
# Debian's modules are installed for Debian's Python.
muster_add_test(identity_oidc_test NEEDS test_programs COMMAND /usr/bin/python3 -W ignore ../support/run_cases.py oidc_test
  PROPERTIES ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests/page)
set_tests_properties(identity_oidc_test PROPERTIES FIXTURES_REQUIRED "oidc_provider;incus_client")
