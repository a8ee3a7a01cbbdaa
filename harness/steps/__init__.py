"""Records the steps of a run by running its plan once more, and selects those that lead to a violation.

A saved run's `steps.json` holds its steps and the source of the functions that ran. It is written only if the extra run
has the same digest. It has at most 50,000 steps, 1,000 objects per node, 500 items per collection (50 mutable ones in
full) and 400 characters per value. No calls are selected in a longer run. Source lines are traced for 100,000 lines per
call and 10,000,000 per run.

Local variables, class attributes and the contents of extension objects are not recorded. A change through a stored
built-in method, such as `add = self.log.append`, gets the line of a nearby write. `benchmarks/localization.py` measures
how often the selected calls include a mutant's code.

`upheld show` lists the calls that the counterexample cites, those that sent their input or changed the state that they
read, and those that kept or ignored a cited value. It leaves out the calls of a suite's client. `?` marks a source line
that is guessed, and `again; first in step 37` a duplicated or replayed message. An effect that waited for a sync takes
place later than its call. A crash has its unsynced writes and the fields that differ after the restart.

In a CRDT suite, the state is that of the adapter, and the source lines are those of the adapter and of the Python
packages that its module imports. The suite sends the messages and records the notes, so these have no line.
"""
