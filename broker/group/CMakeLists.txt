room(group
  SOURCES groups.c members.c join.c sync.c leave.c offsets.c subscriptions.c fetch_offsets.c records.c store.c load.c describe.c
          txn_offsets.c
  USES replica log metadata env wire base)
