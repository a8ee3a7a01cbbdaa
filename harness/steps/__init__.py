"""Records the steps of a run by running its plan once more, and selects those that lead to a violation.

A saved run's `steps.json` holds its steps and the source of the functions that ran. It is written only if the extra run
has the same digest. It has at most 50,000 steps, 1,000 objects per node, 500 items per collection (50 mutable ones in
full) and 400 characters per value. No calls are selected in a longer run. Source lines are traced for 100,000 lines per
call and 10,000,000 per run.

Local variables, class attributes and the contents of extension objects are not recorded. A change through a stored
built-in method, such as `add = self.log.append`, gets the line of a nearby write. `benchmarks/localization.py` measures
how often the selected calls include a mutant's code.
"""
