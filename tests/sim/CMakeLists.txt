add_subdirectory(env)

# The whole node, simulated.
program(sim
  SOURCES main.c universe.c server.c faults.c faults_cluster.c faults_disk.c faults_flip.c faults_restarts.c phase.c verdict.c ledger.c ledger_commits.c
    fencing_checker.c witness.c witness_trail.c witness_metadata.c witness_sync.c caller.c actor.c admin.c elector.c mover.c tuner.c gambler.c voters.c producer.c reader.c member.c
  USES node settings client simenv wire env base)

add_test(NAME sim_seeds COMMAND sim --seed 1 --count 80)
add_test(NAME sim_quorum COMMAND sim --quorum --seed 1 --count 250)
add_test(NAME sim_determinism COMMAND sim --seed 1001 --count 8 --twice)
set_tests_properties(sim_seeds sim_quorum sim_determinism PROPERTIES TIMEOUT 900)
