#include "console/core/app/options.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/views/view.h"
#include "console/features/partitions/commands.h"
#include "console/features/partitions/kinds.h"

static const struct command_noun nouns[] = {
    {"partition", "leaders and replicas", .position = 50},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster describe --leaders", "",
     "show each leader's traffic, and the lag of each of its followers", .view = &view_leaders,
     .options = "filter", .position = 40},
    {"cluster balance-leaders", "[count|traffic]", "even out partition leaders across brokers",
     .action = &action_balance_leaders, .prepare = cluster_balance_prepare,
     .options = COMMAND_SAVE_OPTIONS, .example = "--by traffic --dry-run", .position = 110},
    {"cluster rebalance", "", "move replicas to even out disk usage across brokers",
     .action = &action_balance_bytes, .options = COMMAND_MOVE_OPTIONS " no-wait",
     .example = "--dry-run"},
    {"cluster throttle", "RATE|off",
     "limit replication to RATE per second, such as 20MB; off removes all throttles",
     .action = &action_throttle, .example = "20MB"},
    {"cluster acknowledge-losses", "",
     "stop reporting the lost records and unclean elections so far",
     .action = &action_acknowledge_losses, .example = "--dry-run", .position = 250},

    {"topic describe", "TOPIC", "show a topic's partitions and replicas", .view = &view_partitions,
     .prepare = print_view_prepare_details, .options = "filter", .example = "orders",
     .position = 40},
    {"topic describe --flow", "TOPIC",
     "show who writes and reads a topic, and how far behind the readers are",
     .view = &view_partition, .example = "orders"},
    {"topic alter --replication-factor", "TOPIC COUNT", "change a topic's replication factor",
     .action = &action_topic_replicas, .options = COMMAND_MOVE_OPTIONS,
     .example = "orders --replication-factor 3", .option_has_value = true, .position = 130},

    {"broker describe", "BROKER", "list the partitions that a broker hosts",
     .view = &view_partitions, .example = "2", .options = "filter", .position = 40},
    {"broker describe --leaders", "BROKER", "list the partitions that a broker leads",
     .view = &view_partitions, .example = "2", .options = "filter"},
    {"broker drain --dir", "BROKER DIR",
     "move all replicas in a log directory to the broker's other directories",
     .action = &action_empty_dir, .example = "2 --dir /disk1/kafka --dry-run",
     .option_has_value = true, .position = 170},

    {"partition list", "[TOPIC]", "list the partitions with their leaders, replicas and lag",
     .view = &view_partitions},
    {"partition list --under-replicated", "[TOPIC]",
     "list the partitions with a replica outside the ISR", .view = &view_partitions},
    {"partition list --reassignments", "", "list the reassignments in progress",
     .view = &view_reassignments},
    {"partition list --damage", "", "list the damaged ranges of all replicas",
     .view = &view_damage},
    {"partition describe", "TOPIC-PARTITION", "show a partition's writers, readers and keys",
     .view = &view_partition, .prompt = prompt_commands_open_row, .prompt_view = &view_partition,
     .options = "filter", .example = "orders-3"},
    {"partition elect", "[TOPIC[-PARTITION]]",
     "elect preferred leaders for a partition, a topic, broker=ID or the whole cluster",
     .action = &action_elect, .file_action = &action_elect_file,
     .file_help = "FILE lists partitions, as for kafka-leader-election.sh",
     .file_synopsis = "@FILE", .options = "save-plan force", .example = "orders"},
    {"partition elect --to", "TOPIC-PARTITION BROKER",
     "move the leader to an in-sync follower, and make it preferred", .option_has_value = true,
     .action = &action_set_leader, .options = COMMAND_SAVE_OPTIONS " force",
     .example = "orders-0 --to 3"},
    {"partition elect --unclean", "[TOPIC[-PARTITION] [BROKER]]",
     "give offline partitions, by default all, a leader from outside the ISR: the most complete "
     "live replica, or BROKER. Records may be lost",
     .action = &action_unclean, .file_action = &action_unclean_file,
     .file_help = "FILE lists partitions, as for kafka-leader-election.sh",
     .file_synopsis = "@FILE", .options = "save-plan",
     .confirm = "TOPIC[-PARTITION], or cluster for all", .example = "orders-0 --dry-run"},
    {"partition reassign", "TOPIC-PARTITION BROKERS|cancel",
     "reassign replicas; BROKERS is a list such as 2,3,1 (preferred leader first)",
     .action = &action_reassign, .file_action = &action_reassign_file,
     .file_help = "FILE is a reassignment file of kafka-reassign-partitions.sh, or with BROKERS "
                  "its file of topics to move. verify exits with 1 until the cluster matches the "
                  "file, and then removes the throttles, as cancel does",
     .file_synopsis = "@FILE [verify|cancel|BROKERS]",
     .options =
         COMMAND_MOVE_OPTIONS " replica-alter-log-dirs-throttle disallow-replication-factor-change "
                              "preserve-throttles no-wait",
     .example = "orders-0 2,3,1"},
    {"partition reassign --dir", "TOPIC-PARTITION BROKER DIR|cancel",
     "move a replica to another log directory of its broker", .action = &action_move_dir,
     .example = "orders-0 2 --dir /disk2/kafka", .option_has_value = true},
    {"partition skip-damage", "TOPIC-PARTITION [OFFSET]",
     "give up the records of a damaged range that cannot be repaired; OFFSET is any offset in it",
     .action = &action_skip_damage, .confirm = "TOPIC-PARTITION",
     .example = "orders-0 1200 --dry-run"},
    {.name = nullptr},
};

static const struct command_alias aliases[] = {
    {"leaders", "cluster describe --leaders", .position = 60},
    {"partitions", "partition list", .position = 130},
    {"urp", "partition list --under-replicated", .position = 140},
    {"reassignments", "partition list --reassignments", .position = 150},
    {"damage", "partition list --damage", .position = 160},
    {.name = nullptr},
};

static const struct action_ops *const actions[] = {
    &action_acknowledge_losses,
    &action_balance_bytes,
    &action_balance_leaders,
    &action_elect,
    &action_elect_one,
    &action_move_dir,
    &action_partition_replay,
    &action_reassign,
    &action_reassign_cancel,
    &action_reassign_execute,
    &action_reassign_generate,
    &action_reassign_verify,
    &action_set_leader,
    &action_skip_damage,
    &action_throttle,
    &action_topic_replicas,
    &action_unclean,
    nullptr,
};

static const struct feature_grammar grammar = {
    .nouns = nouns, .commands = commands, .aliases = aliases};

const struct feature feature_partitions = {
    .name = "partitions",
    .grammar = &grammar,
    .actions = actions,
};
