import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.coordinator.group.modern.*;

/**
 * Prints what Kafka's uniform assignor decides for COUNT generated groups. tests/unit/coordinator/uniform_assignments.txt is the
 * output for 150 groups, and test_assignors takes a longer one as its argument.
 *
 * A member is a letter. A line has the group's members, and for each topic its subscribers with a colon, the owner of each
 * partition before the assignment ('-' for none), and the owners after it.
 */
public class UniformAssignments {
    static final Random random = new Random(1);

    record Topic(Uuid id, String subscribers, char[] owners) {}

    public static void main(String[] args) {
        StringBuilder out = new StringBuilder();
        for (int i = 0; i < Integer.parseInt(args[0]); i++) {
            String members = "abcdefghijkl".substring(0, 1 + random.nextInt(i % 5 == 0 ? 12 : 5));
            List<Topic> topics = new ArrayList<>();
            for (int count = 1 + random.nextInt(i % 2 == 0 ? 3 : 6); count > 0; count--)
                topics.add(generate(new Uuid(0, topics.size() + 2), members, i % 2 == 0));
            Map<String, MemberAssignment> result = assign(members, topics);
            out.append(members);
            for (Topic topic : topics) {
                char[] owners = new char[topic.owners.length];
                result.forEach((member, assignment) ->
                    assignment.partitions().getOrDefault(topic.id, Set.of()).forEach(p -> owners[p] = member.charAt(0)));
                out.append("  ").append(topic.subscribers).append(": ").append(topic.owners).append(' ').append(owners);
            }
            out.append('\n');
        }
        System.out.print(out);
    }

    static Topic generate(Uuid id, String members, boolean allSubscribe) {
        String subscribers = "";
        while (subscribers.isEmpty())
            for (char member : members.toCharArray())
                subscribers += allSubscribe || random.nextBoolean() ? member : "";
        String previous = "-".repeat(random.nextInt(2));
        for (char member : subscribers.toCharArray())
            previous += random.nextInt(3) > 0 ? member : "";
        char[] owners = new char[1 + random.nextInt(1 + random.nextInt(40))];
        for (int p = 0; p < owners.length; p++)
            owners[p] = previous.isEmpty() ? '-' : previous.charAt(random.nextInt(previous.length()));
        return new Topic(id, subscribers, owners);
    }

    /** Passes sorted collections, because the assignor decides in their order. */
    static Map<String, MemberAssignment> assign(String members, List<Topic> topics) {
        Map<String, MemberSubscriptionAndAssignmentImpl> specs = new TreeMap<>();
        Map<Uuid, Map<Integer, String>> owners = new TreeMap<>();
        for (String member : members.split("")) {
            Set<Uuid> subscription = new TreeSet<>();
            Map<Uuid, Set<Integer>> owned = new TreeMap<>();
            for (Topic topic : topics) {
                if (topic.subscribers.contains(member)) subscription.add(topic.id);
                for (int p = 0; p < topic.owners.length; p++) {
                    if (topic.owners[p] != member.charAt(0)) continue;
                    owned.computeIfAbsent(topic.id, id -> new TreeSet<>()).add(p);
                    owners.computeIfAbsent(topic.id, id -> new TreeMap<>()).put(p, member);
                }
            }
            specs.put(member, new MemberSubscriptionAndAssignmentImpl(Optional.empty(), Optional.empty(), subscription, new Assignment(owned)));
        }
        boolean areEqual = topics.stream().allMatch(topic -> topic.subscribers.equals(members));
        GroupSpec group = new GroupSpecImpl(specs, areEqual ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS, owners);
        return new UniformAssignor().assign(group, new SubscribedTopicDescriber() {
            public int numPartitions(Uuid id) { return topics.get((int) id.getLeastSignificantBits() - 2).owners.length; }
            public Set<String> racksForPartition(Uuid id, int partition) { return Set.of(); }
        }).members();
    }
}
