using System.Net;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Backups;

/// <summary>A real MinIO on loopback with one empty bucket. The nightly <c>.ci/setup</c> installs it.</summary>
internal sealed class MinioServer : IDisposable
{
    private const string User = "torc-test", Password = "torc-test-secret", Bucket = "backups";

    private static readonly EnumerationOptions NodeFolders =
        new() { RecurseSubdirectories = true, MaxRecursionDepth = 3 };

    private readonly TemporaryDirectory _root = new();
    private readonly TorcProcess _process;

    internal MinioServer()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true"); // The nodes inherit it.
        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        string program = Tool.Find(Path.Combine(home, ".cache/torc-minio/bin/minio"));
        Directory.CreateDirectory(_root.Sub($"data/{Bucket}"));
        _process = TorcProcess.StartProgram("env", _root.Path,
        [
            "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=on",
            $"MINIO_ROOT_USER={User}", $"MINIO_ROOT_PASSWORD={Password}",
            program, "server", "--quiet", $"--address=127.0.0.1:{Port}",
                $"--certs-dir={_root.Sub("certs")}", _root.Sub("data"),
        ]);
        try
        {
            Wait.Until("MinIO", IsReady, BackupClient.WaitTimeout, () => _process.Output + _process.Errors);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal int Port { get; } = FreePorts.Take();

    /// <summary>Returns the options that point a node or a restore at the bucket through a loopback port.</summary>
    internal static string[] OptionsFor(int port) =>
    [
        $"--backup-place=s3://{Bucket}/torc", $"--backup-s3-endpoint=http://127.0.0.1:{port}",
        $"--backup-s3-access-key={User}", $"--backup-s3-secret-key={Password}",
    ];

    /// <summary>
    /// Counts the Torc nodes whose folder in the bucket has an object of this name. It looks for directories, because
    /// MinIO stores each object as a directory on disk.
    /// </summary>
    internal int Count(string name) => Directory.GetDirectories(_root.Sub($"data/{Bucket}"), "node-*", NodeFolders)
        .Count(node => Directory.Exists(Path.Combine(node, name)));

    public void Dispose()
    {
        _process.Dispose();
        _root.Dispose();
    }

    private bool IsReady()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{Port}/minio/health/cluster");
        try
        {
            using HttpResponseMessage response = http.Send(request);
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
