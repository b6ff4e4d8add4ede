room(settings
  SOURCES broker_settings.c canonical.c check.c describe.c endpoints.c help.c table_cluster.c
          table_group.c table_log.c table_remote.c table_security.c table_server.c table_topic.c
          topics.c validate.c
  USES base)
