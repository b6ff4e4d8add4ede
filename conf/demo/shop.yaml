# The topics and the quota of the demo's shop, for `barnabas cluster apply`. broker.ini gives each topic three replicas.
topics:
- name: page-views
  partitions: 6
  configs:
    retention.ms: 1h
- name: orders
  partitions: 6
- name: payments
  partitions: 3
- name: stock
  partitions: 3
  configs:
    cleanup.policy: compact
- name: invoices
  partitions: 1
quotas:
- client: storefront
  limits:
    producer_byte_rate: 1MB
