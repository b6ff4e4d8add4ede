# A private API: sets or deletes up to 1000 rules of tenant policies (common/docs/tenants.md). Any
# broker forwards it to the active controller. It needs ALTER on the cluster.
# An invalid rule fails the request with INVALID_REQUEST, and nothing changes.
request alter_policies_request versions 0 flexible 0- key 20015
  rules []rule 0-
    prefix string 0-  # Empty for all topics.
    name string 0-
    value string 0- null 0-  # Null deletes the rule.
  validate_only bool 0-
  include_previews bool 0-  # Compares the existing topics with each rule.
response alter_policies_response versions 0 flexible 0- key 20015
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  previews []preview 0-  # One for each rule of the request, in its order.
    used int64 0-  # The current amount of a total, or -1 for any other rule.
    violator_count int32 0-
    violators []violator 0-  # The first 20 by name.
      topic string 0-
      value string 0-
