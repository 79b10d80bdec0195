using Torc.Server.Platform.Runtime;

namespace Torc.Tests.Server.Platform.Runtime;

public sealed class PromotionPacerTests
{
    [Fact]
    public void It_collects_once_for_each_step_of_allocated_bytes()
    {
        int collections = 0;
        var pacer = new PromotionPacer(() => collections++);

        for (int quarter = 0; quarter < 11; quarter++)
            pacer.OnAllocated(PromotionPacer.StepBytes / 4);

        collections.ShouldBe(2);
    }
}
