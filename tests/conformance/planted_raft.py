"""Variants of `PaperRaft` with several unrelated bugs, and unfinished ones."""

from paper_raft import LongerLogWins, PaperRaft, ReadsLocally, VoteNotPersisted

from upheld.conformance import Implementation


class FourBugs(VoteNotPersisted, LongerLogWins, ReadsLocally):
    def merge(self, message, out):
        assert len(message.entries) != 7, "the buffer is too small"
        super().merge(message, out)


class FiveBugs(FourBugs):
    def vote_count(self):
        return super().vote_count() + (self.term == 4)


class NeverVotes(PaperRaft):
    def is_up_to_date(self, message):
        return False


class NeverCampaigns(PaperRaft):
    def on_timer(self, name, out):
        pass


class OnlyElects(PaperRaft):
    def on_request(self, sender, request, out):
        pass


STUCK_WITH_MEMBERSHIP = Implementation(NeverCampaigns, features=["membership"])
