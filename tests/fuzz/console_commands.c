#include "tests/fuzz/console_commands.h"

#include <ftw.h>
#include <signal.h>

#include "console/client/config/client_config.h"
#include "console/core/app/commands.h"
#include "console/core/app/options.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/poller/session.h"

int skip_fsync(int fd) __asm__("__wrap_fsync");
void note_session_open(struct session *s, const struct session_events *events,
                       void *ctx) __asm__("__wrap_session_open");
void real_session_open(struct session *s, const struct session_events *events,
                       void *ctx) __asm__("__real_session_open");
void note_session_close(struct session *s) __asm__("__wrap_session_close");
void real_session_close(struct session *s) __asm__("__real_session_close");

#define EMPTY_GROUPS "DescribeGroups.groups.members=0 DescribeGroups.groups.group_state=Empty"
#define NOT_EVACUATED "DescribeSelfHealing.maintenance=0 DescribeSelfHealing.evacuations=0"
#define LISTED_NOTE                                                                                \
    "ListSharedEntries.entries.id=t1 ListSharedEntries.entries.kind=2 "                            \
    "ListSharedEntries.entries.objects.resource_type=2 ListSharedEntries.is_unchanged=0"
#define DYNAMIC_QUORUM                                                                             \
    "ApiVersions.supported_features.name=kraft.version "                                           \
    "ApiVersions.finalized_features.name=kraft.version "                                           \
    "ApiVersions.finalized_features.max_version_level=1"

/* The seeds refer to these by number, so a new command goes at the end. */
const struct console_command console_commands[] = {
    {"backup restore t0 --as copy --acls --allow-expiry --dry-run", WIRE_DESCRIBE_BACKUP, NULL},
    {"backup restore t0 --as copy --no-groups --quotas --allow-expiry --on-gap keep-after "
     "--confirm cluster",
     WIRE_RESTORE_TOPIC, NULL},
    {"backup list t0 --points", WIRE_DESCRIBE_BACKUP, NULL},
    {"backup claim --borrowed t0", WIRE_TAKE_OVER_TOPIC, NULL},
    {"backup purge t0 --confirm t0", WIRE_PURGE_BACKUP, "DescribeBackup.clusters.is_own=1"},
    {"backup claim --confirm cluster", WIRE_CLAIM_PREFIX, NULL},
    {"backup claim --fork --confirm cluster", WIRE_CLAIM_PREFIX, NULL},
    {"acl delete t0 --confirm t0", WIRE_DELETE_ACLS, NULL},
    {"acl create t1 read topic:t0", WIRE_CREATE_ACLS, NULL},
    {"acl list --format json", WIRE_DESCRIBE_ACLS, NULL},
    {"user delete t0 --confirm t0", WIRE_ALTER_USER_SCRAM_CREDENTIALS, NULL},
    {"user block t1 --confirm t1", WIRE_BLOCK_PRINCIPAL, NULL},
    {"quota alter user=t0 produce=1MB", WIRE_ALTER_CLIENT_QUOTAS, NULL},
    {"policy alter t partitions=1..4", WIRE_ALTER_POLICIES, NULL},
    {"token create", WIRE_CREATE_DELEGATION_TOKEN, NULL},
    {"token renew t0", WIRE_RENEW_DELEGATION_TOKEN, NULL},
    {"token delete t0 --confirm t0", WIRE_EXPIRE_DELEGATION_TOKEN, NULL},
    {"topic create new 1 1", WIRE_CREATE_TOPICS, NULL},
    {"topic create new 1 1 --dry-run --format json", WIRE_CREATE_TOPICS, NULL},
    {"topic delete t0 --confirm t0", WIRE_DELETE_TOPICS, NULL},
    {"topic undelete --strays t1 --confirm t1", WIRE_ADOPT_TOPIC,
     "ListAdoptable.is_measured=1 ListAdoptable.strays.topic=t1"},
    {"topic undelete t1", WIRE_ALTER_DELETED_TOPIC,
     "ListDeletedTopics.topics.name=t1 ListDeletedTopics.topics.purge_status="},
    {"topic purge t1 --confirm t1", WIRE_ALTER_DELETED_TOPIC,
     "ListDeletedTopics.topics.name=t1 ListDeletedTopics.topics.borrowers=0"},
    {"topic truncate t0 --confirm t0", WIRE_DELETE_RECORDS, NULL},
    {"topic alter t0 --partitions 3 --confirm t0", WIRE_CREATE_PARTITIONS,
     "CreatePartitions.results=1"},
    {"topic alter t0 --replication-factor 1 --confirm t0", WIRE_ALTER_PARTITION_REASSIGNMENTS,
     NULL},
    {"topic alter t0 retention.ms=1d --confirm t0", WIRE_INCREMENTAL_ALTER_CONFIGS, NULL},
    {"partition elect t0 --force", WIRE_ELECT_LEADERS, "DescribeSelfHealing.maintenance=0"},
    {"partition elect --unclean t0-0 --confirm t0-0", WIRE_ELECT_LEADERS,
     "Metadata.topics.partitions.leader_id=-1 "
     "DescribeTopicPartitions.topics.partitions.leader_id=-1"},
    {"partition reassign t0-0 2,1", WIRE_ALTER_PARTITION_REASSIGNMENTS, NULL},
    {"partition reassign t0-0 1 --dir /d0", WIRE_ALTER_REPLICA_LOG_DIRS,
     "DescribeLogDirs.results.total_bytes=99000000000 "
     "DescribeLogDirs.results.usable_bytes=90000000000"},
    {"partition skip-damage t0-0 --confirm t0-0", WIRE_SKIP_DAMAGE,
     "DescribeLogDirs.results.integrity.damaged_ranges.state=2"},
    {"set-aside purge topic=t0 --confirm t0", WIRE_PURGE_SET_ASIDE, NULL},
    {"group reset classic latest t0 --confirm classic", WIRE_OFFSET_COMMIT, EMPTY_GROUPS},
    {"group reset classic none t0 --confirm classic", WIRE_OFFSET_DELETE, EMPTY_GROUPS},
    {"group reset share latest t0 --confirm share", WIRE_ALTER_SHARE_GROUP_OFFSETS,
     "ShareGroupDescribe.groups.members=0 ShareGroupDescribe.groups.group_state=Empty"},
    {"group delete classic --confirm classic", WIRE_DELETE_GROUPS, EMPTY_GROUPS},
    {"group remove-member classic all --confirm classic", WIRE_LEAVE_GROUP, NULL},
    {"transaction abort t0 --confirm t0", WIRE_INIT_PRODUCER_ID, NULL},
    {"broker evacuate 1", WIRE_ALTER_PARTITION_REASSIGNMENTS, NULL},
    {"broker drain 2 --confirm 2", WIRE_ALTER_SELF_HEALING, NULL},
    {"broker unregister 2 --confirm 2", WIRE_UNREGISTER_BROKER,
     "Metadata.brokers=1 Metadata.topics=0 DescribeCluster.brokers.is_fenced=1"},
    {"healing pause", WIRE_ALTER_SELF_HEALING, NULL},
    {"quorum add-voter 3 CONTROLLER://t0:3 --confirm 3", WIRE_ADD_RAFT_VOTER,
     DYNAMIC_QUORUM " DescribeQuorum.topics.partitions.observers.replica_id=3"},
    {"quorum remove-voter 2 --confirm 2", WIRE_REMOVE_RAFT_VOTER, DYNAMIC_QUORUM},
    {"cluster acknowledge-losses --confirm cluster", WIRE_ACKNOWLEDGE_LOSSES, NULL},
    {"cluster alter --upgrade-feature t0=1 --confirm cluster", WIRE_UPDATE_FEATURES,
     "ApiVersions.supported_features.max_version=1"},
    {"cluster rebalance", WIRE_ALTER_SELF_HEALING, NULL},
    {"cluster export", WIRE_DESCRIBE_ACLS, NULL},
    {"cluster check --migration", WIRE_DESCRIBE_CONFIGS, NULL},
    {"mirror failover t0 --confirm t0", WIRE_INCREMENTAL_ALTER_CONFIGS,
     "DescribeConfigs.results.resource_name=t0 DescribeConfigs.results.configs.name=mirror.source"},
    {"partition move-leader t0 --to 2", WIRE_ALTER_PARTITION_REASSIGNMENTS, NOT_EVACUATED},
    {"partition move-leader t* --off 1", WIRE_ALTER_PARTITION_REASSIGNMENTS, NOT_EVACUATED},
    {"partition move-leader --filter t0 --spread", WIRE_ALTER_PARTITION_REASSIGNMENTS,
     NOT_EVACUATED},
    {"partition reassign t0 2,1", WIRE_LIST_PARTITION_REASSIGNMENTS, NULL},
    {"partition reassign t0 cancel", WIRE_LIST_PARTITION_REASSIGNMENTS, NULL},
    {"topic alter --filter t0 --partitions 3 --confirm t0", WIRE_CREATE_PARTITIONS,
     "CreatePartitions.results=1"},
    {"topic alter --filter t0 --replication-factor 1 --confirm cluster",
     WIRE_ALTER_PARTITION_REASSIGNMENTS, NULL},
    {"topic truncate --filter t0 --confirm t0", WIRE_DELETE_RECORDS, NULL},
    {"group reset classic earliest t0 --confirm classic --timeout 2", WIRE_RESET_OFFSETS, NULL},
    {"note list --format json", WIRE_LIST_SHARED_ENTRIES, LISTED_NOTE},
    {"note add topic=t0 text", WIRE_ALTER_SHARED_ENTRY, NULL},
    {"note delete t1", WIRE_ALTER_SHARED_ENTRY, LISTED_NOTE},
    {"topic mute t0", WIRE_ALTER_SHARED_ENTRY, NULL},
    {"change list --format json", WIRE_LIST_SHARED_ENTRIES, NULL},
    {"cluster describe --handover", WIRE_LIST_SHARED_ENTRIES, NULL},
};
const size_t console_commands_count = ARRAY_LENGTH(console_commands);

static struct session *session;

int skip_fsync(UNUSED int fd)
{
    return 0;
}

void note_session_open(struct session *s, const struct session_events *events, void *ctx)
{
    session = s;
    real_session_open(s, events, ctx);
}

void note_session_close(struct session *s)
{
    session = NULL;
    real_session_close(s);
}

void console_commands_interrupt(void)
{
    if (session != NULL) {
        uv_signal_t *handle =
            ARRAY_FIND(h, session->signals, session->signal_count, h->signum == SIGINT);
        if (handle != NULL) {
            handle->signal_cb(handle, SIGINT);
        }
    }
}

static int remove_entry(const char *path, UNUSED const struct stat *status, UNUSED int type,
                        UNUSED struct FTW *position)
{
    return remove(path);
}

static void run_line(char *line)
{
    char *words[32];
    int count = 0;
    while ((words[count] = strsep(&line, " ")) != NULL) {
        count++;
    }
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text text;
    if (options_parse(count, words, &arena, &o, &text) != ERR_NONE) {
        fprintf(stderr, "%s\n", text.text);
        abort();
    }
    struct settings *settings = client_config_new();
    o.target.settings = settings;
    FILE *output = stdout;
    FILE *errors = stderr;
    FILE *discarded = fopen("/dev/null", "w");
    ASSERT(discarded != NULL);
    stdout = stderr = getenv("FUZZ_TRACE") != NULL ? errors : discarded;
    printf("$ %s %s\n", words[3], words[4]);
    (void)(o.command->run != NULL    ? o.command->run(&o)
           : o.command->view != NULL ? print_view_run(&o)
                                     : run_action(&o));
    stdout = output;
    stderr = errors;
    fclose(discarded);
    client_config_free(settings);
}

void console_commands_run(size_t number)
{
    LOCAL_ARENA(arena);
    /* putenv() keeps the pointer, whereas setenv() would keep a copy of every value. */
    static char state[TEXT_MAX];
    text_format(state, "XDG_STATE_HOME=%s/barnabas-fuzz-XXXXXX", text_or(getenv("TMPDIR"), "/tmp"));
    const char *directory = mkdtemp(strchr(state, '=') + 1);
    ASSERT(directory != NULL && putenv(state) == 0);
    run_line(arena_printf(&arena, "barnabas -b t0:1 %s", console_commands[number].line));
    ASSERT(nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS) == 0);
}
