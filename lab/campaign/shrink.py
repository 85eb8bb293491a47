"""Shrinks a failing plan to a short script that still fails."""

from collections.abc import Callable, Iterator
from dataclasses import fields, replace

from lab.campaign.plan import Plan, ScriptError, parse
from lab.cluster.shape import Shape


def shrink(plan: Plan, still_fails: Callable[[Plan], bool], budget: int) -> Plan:
    """The simplest failing plan that at most `budget` runs find."""
    tried = {plan}
    while True:
        for candidate in _simplifications(plan):
            if candidate in tried or not _is_valid(candidate):
                continue
            if len(tried) > budget:
                return plan
            tried.add(candidate)
            if still_fails(candidate):
                plan = candidate
                break
        else:
            return plan


def _simplifications(plan: Plan) -> Iterator[Plan]:
    """The boldest first, since every run is slow."""
    shape, steps, plain = plan.shape, plan.steps, Shape()
    simplest = Shape(nodes=shape.nodes, token=min(shape.token, plain.token))
    yield Plan(simplest, steps)
    for index in reversed(range(len(steps))):
        yield Plan(shape, steps[:index] + steps[index + 1 :])
    for field in fields(Shape):
        try:
            simpler = replace(shape, **{field.name: getattr(simplest, field.name)})
        except ValueError:  # Another feature needs this one.
            continue
        yield Plan(simpler, steps)
    if shape.nodes > plain.nodes:
        yield Plan(
            replace(shape, nodes=shape.nodes - 1), tuple(step for step in steps if shape.nodes not in step.nodes)
        )


def _is_valid(plan: Plan) -> bool:
    try:
        return parse(str(plan)) == plan
    except ScriptError:
        return False
