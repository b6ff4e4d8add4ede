/* The options that commands of several features have. Each macro is the start of a row:
 *
 *     {OPTION_RACK, STORED_IN(struct what_if_options, rack)} */
#pragma once

#include "console/core/text/command.h"

#define POSITION_USAGE                                                                             \
    "earliest, latest, an offset, -N (last N records), or a time: 2h (ago), 14:30"

#define OPTION_BROKERS                                                                             \
    "broker", 0, "BROKER[,...]", "the brokers, or dedicated controllers, to include",              \
        .at_prompt = true, .position = 250
#define OPTION_RACK                                                                                \
    "rack", 0, "RACK", "include the brokers with this broker.rack", .at_prompt = true,             \
        .position = 290
#define OPTION_ALLOW_TWO_VOTERS                                                                    \
    "allow-two-voters", 0, nullptr,                                                                \
        "remove one of three voters, although two tolerate no failure", .position = 480
#define OPTION_SOURCE                                                                              \
    "source", 0, "SOURCE",                                                                         \
        "for a mirror, the cluster to copy from, as HOST:PORT or a name in console.ini; for a "    \
        "backup, "                                                                                 \
        "its rsm.config.key.prefix (default: this cluster's)",                                     \
        .parse = parameter_accept_any, .position = 550
#define OPTION_AS "as", 0, "NAME", "bring one topic back under this name", .position = 610
#define OPTION_ALLOW_EXPIRY                                                                        \
    "allow-expiry", 0, nullptr, "continue even if retention removes the records at once",          \
        .position = 670
#define OPTION_NO_GROUPS "no-groups", 0, nullptr, "restore no committed offsets", .position = 690
#define OPTION_REPLICATION_FACTOR                                                                  \
    "replication-factor", 'r', "COUNT", "the number of replicas of each partition",                \
        .at_prompt = true, .position = 940
#define OPTION_CONFIG                                                                              \
    "config", 0, "KEY=VALUE", "a setting; may be repeated", .parse = parameter_check_setting,      \
        .max_count = COMMANDS_MAX_WORDS - 1, .at_prompt = true, .position = 950
#define OPTION_FROM                                                                                \
    "from", 0, "FROM",                                                                             \
        "where to start in each partition, or the time of the first event, also in the console's " \
        "overview (default: "                                                                      \
        "earliest): " POSITION_USAGE,                                                              \
        .at_prompt = true, .position = 990
#define OPTION_TO                                                                                  \
    "to", 0, "END", "the last offset or time to include (default: latest)", .at_prompt = true,     \
        .position = 1000
