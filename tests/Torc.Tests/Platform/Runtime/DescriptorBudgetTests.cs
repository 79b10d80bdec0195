using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Runtime;

public sealed class DescriptorBudgetTests
{
    [Theory]
    [InlineData(DescriptorBudget.LimitMin)]
    [InlineData(1_024)]
    [InlineData(65_536)]
    [InlineData(long.MaxValue)]
    public void File_descriptor_shares_are_positive_and_fit_within_the_limit(long limit)
    {
        DescriptorBudget shares = DescriptorBudget.ForLimit(limit);
        new[] { shares.Files, shares.Peers, shares.Http, shares.Clients }.ShouldAllBe(static share => share > 0);
        (shares.Files + 2L * shares.Peers + 2L * shares.Http + shares.Clients + DescriptorBudget.RejectionSlots).ShouldBeLessThan(limit);
    }

    [Fact]
    public void Clients_have_most_of_the_limit()
    {
        DescriptorBudget.ForLimit(65_536).Clients.ShouldBeGreaterThan(40_000);
        DescriptorBudget.ForLimit(1_024).Clients.ShouldBeInRange(512, 800);
    }

    [Fact]
    public void The_client_limit_drops_before_log_files_use_up_their_share()
    {
        DescriptorBudget shares = DescriptorBudget.ForLimit(1_024);
        shares.ClientsMaxWith(0).ShouldBe(shares.Clients);
        shares.ClientsMaxWith(shares.Files / 2).ShouldBe(shares.Clients);
        shares.ClientsMaxWith(shares.Files).ShouldBe(shares.Clients - shares.Files / 2);
        shares.ClientsMaxWith(10_000).ShouldBe(1);
    }

    [Fact]
    public void The_error_for_a_low_descriptor_limit_suggests_ulimit() =>
        Should.Throw<SettingException>(() => DescriptorBudget.ForLimit(256)).Message.ShouldContain("ulimit -n");
}
