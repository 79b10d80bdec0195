using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.Tests.Services.Backups;

namespace Torc.SystemTests.Backups;

/// <summary>The role of a Kubernetes pod (IRSA): a token file is exchanged for credentials at STS.</summary>
[Trait(Nightly.Trait, Nightly.Operations)]
public sealed class WebIdentityTests
{
    [SystemFact]
    public void The_role_of_a_pod_gives_access_to_the_bucket() => Check("dotnet", TorcProcess.Executable);

    /// <summary>Runs the check with every AWS endpoint, and the HTTP proxy, pointed at the fake S3 server.</summary>
    internal static void Check(params string[] program)
    {
        using var server = new S3StandIn();
        using var home = new TemporaryDirectory();
        string[] command =
        [
            "-i", $"PATH={Tool.SearchPath}", $"HOME={home.Path}", "AWS_EC2_METADATA_DISABLED=true",
            $"AWS_ENDPOINT_URL={server.Address}", $"AWS_ENDPOINT_URL_STS={server.Address}",
            $"HTTP_PROXY={server.Address}", $"HTTPS_PROXY={server.Address}", "NO_PROXY=127.0.0.1",
            $"AWS_REGION={S3StandIn.Region}", "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/torc",
            $"AWS_WEB_IDENTITY_TOKEN_FILE={home.Sub("token")}",
            .. program, "restore", "--verify", "--backup-s3-credentials=aws",
            .. server.Settings.Where(static setting => !setting.Key.EndsWith("-key", StringComparison.Ordinal))
                .Select(static setting => $"--{setting.Key}={setting.Value}"),
        ];

        // The stand-in lists its empty bucket only for a request that is signed with the credentials from STS.
        File.WriteAllText(home.Sub("token"), S3StandIn.WebIdentityToken);
        Tool.Run("env", command).Errors.ShouldContain("has no complete backup");

        File.WriteAllText(home.Sub("token"), "another-token");
        Tool.Run("env", command).Errors.ShouldMatch("the credentials service for .* returned 400 InvalidIdentityToken");
    }
}
