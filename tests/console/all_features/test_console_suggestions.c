/* Tests the suggestions for other tools' commands: each is a command, and none is the opposite.
 *
 * Source of the foreign words: the help of Kafka 4.4.0's scripts, rpk, kcl, kafkactl and kubectl.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/app/command_table.h"
#include "console/core/app/options.h"
#include "console/core/feature.h"
#include "console/core/text/command_phrases.h"
#include "tests/support/test_main.h"

/* Returns the error for a line of the shell, or "" if it is valid. */
static const char *parse(const char *arguments)
{
    static struct err_text error;
    LOCAL_ARENA(arena);
    struct options options;
    char *argv[COMMANDS_MAX_WORDS] = {};
    int argc = 0;
    for (char *rest = arena_printf(&arena, "barnabas %s", arguments); rest != nullptr;) {
        argv[argc++] = strsep(&rest, " ");
    }
    return options_parse(argc, argv, &arena, &options, &error) == ERR_NONE ? "" : error.text;
}

/* Returns the first suggested command, or "". */
static const char *suggest(const char *arguments)
{
    static char first[TEXT_MAX];
    const char *quote = strchr(parse(arguments), '"');
    return quote == nullptr ? ""
                            : text_format(first, "%.*s", (int)strcspn(quote + 1, "\""), quote + 1);
}

/* Each line, and its first suggestion. */
static const char *const foreign_commands[][2] = {
    {"broker decommission 3", "broker retire"},
    {"rpk redpanda admin brokers decommission 3", "broker retire"},
    {"broker recommission 3", "healing cancel"},
    {"broker decommission-status 3", "healing describe"},
    {"broker maintenance 2", "broker evacuate"},
    {"cluster maintenance enable 2", "broker evacuate"},
    {"cluster maintenance disable 2", "broker return-leaders"},
    {"broker maintenance off", "broker return-leaders"},
    {"broker maintenance 2 off", "broker return-leaders"},
    {"broker 2 maintenance", "broker evacuate"},
    {"broker decommission 3,4 cancel", "healing cancel"},
    {"healing disable", "healing pause"},
    {"healing abort", "healing cancel"},
    {"cluster rebalance-stop", "healing cancel"},
    {"cluster partitions balancer-status", "healing describe"},
    {"user deactivate shop", "user block"},
    {"broker maintenance --off", "broker return-leaders"},
    {"broker exit-maintenance 2", "broker return-leaders"},
    {"cluster maintenance status", "broker list"},
    {"broker register", "cluster init"},
    {"broker restart 1", "cluster restart"},
    {"stop broker 1", "broker check"},
    {"cluster health", "cluster check"},
    {"cluster logdirs describe", "broker list --dirs"},
    {"cluster config set a b", "cluster alter"},
    {"cluster partitions move-cancel", "partition reassign TOPIC-PARTITION cancel"},
    {"cluster partitions move-status", "partition list --reassignments"},
    {"cluster partitions transfer-leadership", "partition move-leader"},
    {"partition move", "partition reassign"},
    {"group seek billing --to start", "group reset"},
    {"group offset-delete billing", "group delete"},
    {"group lag", "group list"},
    {"topic ls", "topic list"},
    {"topic rm orders", "topic delete"},
    {"topic add-partitions orders", "topic alter --partitions"},
    {"topic trim-prefix orders", "topic truncate"},
    {"topic alter-config orders", "topic alter"},
    {"topic delete-config orders", "topic alter"},
    {"topic delete-records orders", "topic truncate"},
    {"topic undo-delete orders", "topic undelete"},
    {"security acl create", "acl create"},
    {"registry schema get", "schema list"},
    {"get topics", "topic list"},
    {"get consumer-groups", "group list"},
    {"describe consumer-group billing", "group describe"},
    {"reset consumer-group-offset billing", "group reset"},
    {"consume orders", "topic consume"},
    {"kubectl get nodes", "broker list"},
    {"kubectl drain node 3", "broker drain"},
    {"delete node 3", "broker retire"},
    {"rollout restart", "cluster restart"},
    {"auth can-i", "acl check"},
    {"nodes", "broker list"},
    {"kafka-topics.sh --bootstrap-server b:9092 --list", "topic list"},
    {"kafka-topics.sh --create --topic t --partitions 3", "topic create"},
    {"kafka-topics --delete --topic t", "topic delete"},
    {"kafka-consumer-groups.sh --group g --describe", "group describe"},
    {"kafka-consumer-groups.sh --group g --reset-offsets --to-earliest", "group reset"},
    {"kafka-configs.sh --entity-type topics --alter", "topic alter"},
    {"kafka-reassign-partitions.sh --execute", "partition reassign"},
    {"kafka-reassign-partitions.sh --cancel", "partition reassign TOPIC-PARTITION cancel"},
    {"kafka-leader-election.sh", "partition elect"},
    {"kafka-console-consumer.sh --topic t", "topic consume"},
    {"kafka-console-producer.sh --topic t", "topic produce"},
    {"kafka-delete-records.sh", "topic truncate"},
    {"kafka-get-offsets.sh", "partition list"},
    {"kafka-log-dirs.sh --describe", "broker list --dirs"},
    {"kafka-metadata-quorum.sh describe", "quorum describe"},
    {"kafka-metadata-quorum.sh remove-controller", "quorum remove-voter"},
    {"kafka-features.sh upgrade", "cluster alter --upgrade-feature"},
    {"kafka-features.sh downgrade", "cluster alter --downgrade-feature"},
    {"kafka-acls.sh --add", "acl create"},
    {"kafka-acls.sh --remove", "acl delete"},
    {"kafka-transactions.sh find-hanging", "transaction list"},
    {"kafka-broker-api-versions.sh", "broker list --apis"},
    {"topic list --reset-offsets", "group reset"},
};

static void test_the_words_of_other_tools(UNUSED void **state)
{
    int wrong = 0;
    FOR_EACH(c, foreign_commands, ARRAY_LENGTH(foreign_commands)) {
        if (!str_equal(suggest((*c)[0]), (*c)[1])) {
            print_error("%s: %s\n", (*c)[0], parse((*c)[0]));
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

static void test_every_suggestion_parses(UNUSED void **state)
{
    int count = 0;
    FEATURES_EACH(vocabulary, vocabulary) {
        for (const struct command_phrase *p = vocabulary->phrases; p->terms != nullptr; p++) {
            for (char *rest = TEXT_FORMAT("%s", p->commands); rest != nullptr; count++) {
                const char *line = strsep(&rest, ";");
                line += strspn(line, " ");
                const struct command *c = command_named(command_table(), line);
                const char *error = parse(TEXT_FORMAT("%s --help", line));
                if (error[0] != '\0' && (c == nullptr || c->prompt == nullptr)) {
                    fail_msg("%s: %s", line, error);
                }
            }
        }
    }
    assert_true(count > 0);
}

static void test_the_negation_of_a_command_does_not_suggest_it(UNUSED void **state)
{
    static const char *const negations[][2] = {{"un", ""},      {"de", ""},      {"dis", ""},
                                               {"no-", ""},     {"undo-", ""},   {"cancel-", ""},
                                               {"cancel ", ""}, {"undo ", ""},   {"stop-", ""},
                                               {"", "-off"},    {"", "-cancel"}, {"revert ", ""}};
    const struct grammar *g = command_table();
    int wrong = 0;
    for (const struct command_noun *n = g->nouns; n->name != nullptr; n++) {
        for (const struct command *c = g->commands; c->name != nullptr; c++) {
            const char *verb = command_verb(c, n->name);
            /* To cancel or to stop twice is still to do so. */
            if (verb == nullptr || command_phrases_has_reversal(verb)) {
                continue;
            }
            FOR_EACH(negation, negations, ARRAY_LENGTH(negations)) {
                char *negated = TEXT_FORMAT("%s%s%s", (*negation)[0], verb, (*negation)[1]);
                const char *lines[] = {TEXT_FORMAT("%s %s", n->name, negated), negated,
                                       TEXT_FORMAT("%s %s", negated, n->name)};
                FOR_EACH(line, lines, ARRAY_LENGTH(lines)) {
                    if (strstr(parse(*line), TEXT_FORMAT("\"%s\"", c->name)) != nullptr) {
                        print_error("%s: %s\n", *line, parse(*line));
                        wrong++;
                    }
                }
            }
        }
    }
    assert_int_equal(wrong, 0);
}

static void test_a_word_does_not_suggest_its_negation(UNUSED void **state)
{
    static const char *const cases[][2] = {{"broker maintenance", "return-leaders"},
                                           {"broker maintenance", "--no-maintenance"},
                                           {"broker register", "unregister"},
                                           {"broker list --maintenance", "no-maintenance"},
                                           {"broker decommission", "fill"},
                                           {"drain cancel", "broker drain"},
                                           {"stop broker", "connector"},
                                           {"delete broker", "topic"},
                                           {"partition move", "--dir"},
                                           {"mirror demote", "\"mirror promote"}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        if (strstr(parse((*c)[0]), (*c)[1]) != nullptr) {
            fail_msg("%s: %s", (*c)[0], parse((*c)[0]));
        }
    }
    assert_string_equal(suggest("topic undelet"), "topic undelete");
    assert_string_equal(suggest("topic dlete"), "topic delete");
    assert_string_equal(suggest("topic escribe"), "topic describe");
}

static void test_odd_words_get_no_suggestion(UNUSED void **state)
{
    static const char *const lines[] = {"kafka", "... ___", "a-b-c-d-e-f-g-h-i-j-k-l-m-n-o-p",
                                        "topic-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"};
    FOR_EACH(line, lines, ARRAY_LENGTH(lines)) {
        assert_true(starts_with(parse(*line), "unknown command"));
        assert_string_equal(suggest(*line), "");
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_words_of_other_tools),
        cmocka_unit_test(test_every_suggestion_parses),
        SLOW_TEST(cmocka_unit_test(test_the_negation_of_a_command_does_not_suggest_it)),
        cmocka_unit_test(test_a_word_does_not_suggest_its_negation),
        cmocka_unit_test(test_odd_words_get_no_suggestion),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
