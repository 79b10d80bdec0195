using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;

namespace Torc.Services.Backups.Destinations;

/// <summary>
/// A prefix of an S3 bucket. It only puts, gets, lists and deletes single objects, which every S3-compatible server
/// supports. Each request is sent once; <see cref="RetryingDestination"/> repeats it. The library looks for credentials
/// by itself only when the settings say so.
/// </summary>
internal sealed class S3Destination : IBackupDestination
{
    private const string NoSuchKey = "NoSuchKey";
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Connections are replaced after this time, so that they follow DNS changes.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    private readonly HttpClient _http;
    private readonly AmazonS3Client _client;
    private readonly S3Errors _errors;
    private readonly string _bucket, _prefix;

    /// <param name="handler">From <see cref="HandlerFor"/>. It is disposed of with the destination.</param>
    /// <exception cref="SettingException">There are no credentials.</exception>
    internal S3Destination(string address, SettingValues settings, SocketsHttpHandler handler)
    {
        string[] parts = address[BackupSettings.S3Scheme.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries);
        _bucket = parts[0];
        _prefix = string.Concat(parts[1..].Select(static part => part + "/"));
        Address = BackupSettings.S3Scheme + string.Join('/', parts);
        _errors = new S3Errors(Address, settings);
        _http = new HttpClient(new ReplyBuffer(new ETagFilter(handler))) { Timeout = Timeout.InfiniteTimeSpan };
        AmazonS3Config config = ConfigFor(settings);
        (string id, string secret) = (settings.Get(BackupSettings.AccessKey), settings.Get(BackupSettings.SecretKey));
        _client = settings.Get(BackupSettings.Credentials) == CredentialsChoice.Aws ? new AmazonS3Client(config)
            : id.Length > 0 && secret.Length > 0 ? new AmazonS3Client(new BasicAWSCredentials(id, secret), config)
            : throw new SettingException(
                $"{Address} requires credentials. Set {BackupSettings.AccessKey.Name} and "
                    + $"{BackupSettings.SecretKey.Name}, or {BackupSettings.Credentials.Name} = aws.");
    }

    public string Address { get; }

    /// <exception cref="SettingException">The CA file cannot be used.</exception>
    internal static SocketsHttpHandler HandlerFor(SettingValues settings)
    {
        X509ChainPolicy? trust = null;
        if (settings.Get(BackupSettings.CaFile) is { Length: > 0 } path)
        {
            trust = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            trust.CustomTrustStore.AddRange(PemFile.Read(BackupSettings.CaFile.Name, path).Certificates());
        }
        return new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            ConnectCallback = static async (context, cancelled) =>
                await HostDialer.Shared.ConnectStream(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancelled),
            PooledConnectionLifetime = ConnectionLifetime,
            SslOptions = { CertificateChainPolicy = trust },
        };
    }

    /// <summary>Returns the next nonempty page, because S3 may return an empty page although more follow.</summary>
    public async Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled)
    {
        string prefix = PrefixOf(folder);
        await foreach (ListObjectsV2Response page in Pages(prefix, after, cancelled))
        {
            DestinationFile[] files =
            [
                .. (page.S3Objects ?? []).Where(file => file.Key.Length > prefix.Length)
                    .Select(file => new DestinationFile(file.Key[prefix.Length..], file.Size ?? 0))
                    .Where(file => string.CompareOrdinal(file.Name, after) > 0)
                    .OrderBy(static file => file.Name, StringComparer.Ordinal),
            ];
            if (files.Length > 0)
                return new DestinationPage(files, IsLast: page.IsTruncated != true);
        }
        return DestinationPage.Empty;
    }

    public async Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled)
    {
        string prefix = PrefixOf(folder);
        var folders = new SortedSet<string>(StringComparer.Ordinal);
        await foreach (ListObjectsV2Response page in Pages(prefix, "", cancelled))
            folders.UnionWith((page.CommonPrefixes ?? []).Select(inner => inner[prefix.Length..].TrimEnd('/')));
        return [.. folders];
    }

    public Task<bool> Read(string name, Stream into, CancellationToken cancelled) => SendIfExists(async token =>
    {
        using GetObjectResponse response = await _client.GetObjectAsync(_bucket, _prefix + name, token);
        await response.ResponseStream.CopyToAsync(into, token);
    }, cancelled);

    [SuppressMessage("Security", "CA5351", Justification = "Content-MD5 is the checksum that every S3 server checks.")]
    public Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled) => Send(async token =>
    {
        using var bytes = new MemoryStream(content.Array!, content.Offset, content.Count, writable: false);
        var request = new PutObjectRequest
        {
            BucketName = _bucket,
            Key = _prefix + name,
            InputStream = bytes,
            UseChunkEncoding = false,
            MD5Digest = Convert.ToBase64String(MD5.HashData(content)),
        };
        return await _client.PutObjectAsync(request, token);
    }, cancelled);

    /// <summary>Ignores a missing object, for which AWS reports success but Google Cloud Storage reports 404.</summary>
    public Task Delete(string name, CancellationToken cancelled) =>
        SendIfExists(token => _client.DeleteObjectAsync(_bucket, _prefix + name, token), cancelled);

    public void Dispose()
    {
        _client.Dispose();
        _http.Dispose();
    }

    private AmazonS3Config ConfigFor(SettingValues settings)
    {
        string endpoint = settings.Get(BackupSettings.Endpoint);
        AddressingChoice addressing = settings.Get(BackupSettings.Addressing);
        var config = new AmazonS3Config
        {
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            MaxErrorRetry = 0,
            HttpClientFactory = new SharedClient(_http),
            ForcePathStyle = addressing == AddressingChoice.Path
                || (addressing == AddressingChoice.Auto && endpoint.Length > 0),

            // Many servers reject the library's CRC headers and trailers, so uploads carry Content-MD5 instead.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (endpoint.Length > 0)
        {
            config.ServiceURL = endpoint;
            config.AuthenticationRegion = settings.Get(BackupSettings.Region);
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(settings.Get(BackupSettings.Region));
        }
        return config;
    }

    private string PrefixOf(string folder) => folder.Length == 0 ? _prefix : $"{_prefix}{folder}/";

    private async IAsyncEnumerable<ListObjectsV2Response> Pages(
        string prefix, string after, [EnumeratorCancellation] CancellationToken cancelled)
    {
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = prefix, Delimiter = "/" };
        if (after.Length > 0)
            request.StartAfter = prefix + after;
        while (true)
        {
            ListObjectsV2Response page = await Send(token => _client.ListObjectsV2Async(request, token), cancelled);

            // Every listing says whether it is truncated. Without that, the reply is not a whole listing.
            if (page.IsTruncated is null || (page.IsTruncated == true && page.NextContinuationToken is null))
                throw new BackupException($"{Address} returned an incomplete listing") { IsTransient = true };
            yield return page;
            if (page.IsTruncated == false)
                yield break;
            request.ContinuationToken = page.NextContinuationToken;
        }
    }

    /// <summary>
    /// Sends a request, and returns false if the object does not exist. A 404 without NoSuchKey is an error, because it
    /// is about the bucket or comes from a proxy.
    /// </summary>
    private Task<bool> SendIfExists(
        Func<CancellationToken, Task> request, CancellationToken cancelled) => Send(async token =>
    {
        try
        {
            await request(token);
            return true;
        }
        catch (AmazonS3Exception error) when (error is { StatusCode: HttpStatusCode.NotFound, ErrorCode: NoSuchKey })
        {
            return false;
        }
    }, cancelled);

    /// <summary>
    /// Sends a request with a timeout, because the SDK's own timeout does not cover the response body.
    /// </summary>
    private async Task<T> Send<T>(Func<CancellationToken, Task<T>> request, CancellationToken cancelled)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        timeout.CancelAfter(RequestTimeout);
        try
        {
            return await request(timeout.Token);
        }
        catch (Exception error)
        {
            cancelled.ThrowIfCancellationRequested();
            throw _errors.Explain(error);
        }
    }

    /// <summary>
    /// Reads every reply but an object's content completely before the library sees it. The library parses XML with
    /// blocking reads that no timeout ends, and a listing that breaks off must never pass for a shorter one.
    /// </summary>
    private sealed class ReplyBuffer(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken token)
        {
            HttpResponseMessage reply = await base.SendAsync(request, token);
            if (reply.IsSuccessStatusCode
                && !request.RequestUri!.Query.Contains("list-type=", StringComparison.Ordinal))
                return reply;
            try
            {
                await reply.Content.LoadIntoBufferAsync(token);
                return reply;
            }
            catch
            {
                reply.Dispose();
                throw;
            }
        }
    }

    /// <summary>
    /// Hides ETags from the library, which would reject an object whose ETag is not its MD5. Not every server computes
    /// them that way. Uploads carry Content-MD5, and the files of a backup have checksums of their own.
    /// </summary>
    private sealed class ETagFilter(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken token)
        {
            HttpResponseMessage reply = await base.SendAsync(request, token);
            reply.Headers.Remove("ETag");
            return reply;
        }
    }

    private sealed class SharedClient(HttpClient client) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => client;

        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

        public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;
    }
}
