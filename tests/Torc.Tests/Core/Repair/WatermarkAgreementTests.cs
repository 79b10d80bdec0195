using Torc.Core.Repair;

namespace Torc.Tests.Core.Repair;

/// <summary>
/// Tests the three steps that advance a partition's GC watermark, the timestamp up to which tombstones may be
/// collected. Close: all nodes stop issuing older writes, and stop storing them for unreachable replicas. Hold: each
/// replica copies the older writes that it lacks from all others. Raise: the replicas adopt the new watermark.
/// </summary>
public sealed class WatermarkAgreementTests
{
    private readonly WatermarkAgreement _agreement = new(7, [0, 1, 2, 3], [1, 2]);

    [Fact]
    public void Each_step_starts_only_after_all_participants_have_finished_the_previous_one()
    {
        _agreement.Participants.ShouldBe([(ushort)0, 1, 2, 3]);
        foreach (ushort node in new ushort[] { 3, 1, 1, 0 })
            _agreement.Answered(node, WatermarkStep.Close, WatermarkAnswer.Done).ShouldBeFalse();
        _agreement.Awaits(2).ShouldBeTrue();
        _agreement.Answered(2, WatermarkStep.Hold, WatermarkAnswer.Done).ShouldBeFalse("a reply to another step");
        _agreement.Answered(2, WatermarkStep.Close, WatermarkAnswer.NotYet).ShouldBeFalse();
        _agreement.Answered(2, WatermarkStep.Close, WatermarkAnswer.Done).ShouldBeTrue();

        _agreement.Step.ShouldBe(WatermarkStep.Hold);
        _agreement.Participants.ShouldBe([(ushort)1, 2]);
        _agreement.Answered(3, WatermarkStep.Hold, WatermarkAnswer.Done).ShouldBeFalse("node 3 is not a replica");
        _agreement.Answered(1, WatermarkStep.Hold, WatermarkAnswer.Done).ShouldBeFalse();
        _agreement.Answered(1, WatermarkStep.Close, WatermarkAnswer.Done).ShouldBeFalse("late");
        _agreement.Answered(2, WatermarkStep.Hold, WatermarkAnswer.Done).ShouldBeTrue();

        _agreement.Step.ShouldBe(WatermarkStep.Raise);
        _agreement.Answered(1, WatermarkStep.Raise, WatermarkAnswer.Done).ShouldBeFalse();
        _agreement.IsFinished.ShouldBeFalse();
        _agreement.Answered(2, WatermarkStep.Raise, WatermarkAnswer.Refused).ShouldBeFalse();
        _agreement.IsFinished.ShouldBeTrue("a replica that refuses to raise learns the watermark through anti-entropy");
        _agreement.HasFailed.ShouldBeFalse();
    }

    [Fact]
    public void A_refusal_before_the_last_step_fails_the_agreement()
    {
        _agreement.Answered(3, WatermarkStep.Close, WatermarkAnswer.Refused).ShouldBeFalse();
        _agreement.HasFailed.ShouldBeTrue();
        _agreement.Awaits(0).ShouldBeFalse();
    }

    [Fact]
    public void A_node_that_has_closed_can_still_refuse_while_the_others_have_not()
    {
        _agreement.Answered(1, WatermarkStep.Close, WatermarkAnswer.Done).ShouldBeFalse();
        _agreement.Answered(1, WatermarkStep.Close, WatermarkAnswer.Refused).ShouldBeFalse();
        _agreement.HasFailed.ShouldBeTrue();
    }
}
