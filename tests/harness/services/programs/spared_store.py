"""A store on an infrastructure node, beside two nodes that faults may hit."""

from small_stores import perform, start

from upheld import Service

SERVICE = Service(start, perform, model="register", targets="n1", infrastructure="n1", time_scale=1)
